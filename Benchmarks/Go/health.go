package main

import (
	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
)

// generatedCodec is grpc-go's own. Variables are initialised before any init of this package replaces it.
var generatedCodec = encoding.GetCodec(proto.Name)

// serveHealth runs grpc-go's health service as its users do, with the generated messages.
func serveHealth([]string) error {
	encoding.RegisterCodec(generatedCodec)
	server := grpc.NewServer()
	grpc_health_v1.RegisterHealthServer(server, health.NewServer())
	return listen(server)
}

func callHealth(conn *grpc.ClientConn, _ int, turn *turn) (int, error) {
	return callWhile(conn, turn, "/grpc.health.v1.Health/Check", encoded{}, func(int) {})
}
