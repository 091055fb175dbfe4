import FuzzSupport

let logdTargets: [FuzzTarget] = [
  .produceRequest, .consumeRequest, .logResponses, .httpBodies, .configurationFile, .settings,
  .topicProduceRequest, .topicConsumeRequest, .topicResponses, .jsonRecords, .eventID,
  .appendRequest, .jsonAppend,
  .peerGreeting, .peerFrames,
  .kafkaLogin, .bearerToken, .keySet, .consumerProtocol, .assignedGroup,
]
