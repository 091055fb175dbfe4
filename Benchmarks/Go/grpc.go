package main

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/grpc"
)

// ask makes one call on a connection of its own, and fails at once if the server is not there.
func ask(address, method string, request, answer wireMessage) error {
	conn, err := grpc.Dial(address, grpc.WithInsecure())
	if err != nil {
		return err
	}
	defer conn.Close()
	deadline, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	if err := conn.Invoke(deadline, method, request, answer); err != nil {
		return fmt.Errorf("%s at %s: %w", method, address, err)
	}
	return nil
}
