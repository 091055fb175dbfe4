import FuzzSupport

let logdTargets: [FuzzTarget] = [
  .produceRequest, .consumeRequest, .logResponses, .httpBodies, .configurationFile, .settings,
  .topicProduceRequest, .topicConsumeRequest, .topicResponses,
  .peerGreeting, .peerFrames,
  .kafkaLogin, .consumerProtocol,
]
