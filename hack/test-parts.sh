# shellcheck shell=bash
# The parts of the tests that need no Kubernetes; hack/test and hack/sanitize source it.
#
# Tests begin all at once. What only computes has a part of its own, for it would keep the threads from the tests that wait for
# sockets; and so have real processes, which would keep the processors from both, and nodes that watch each other by the clock.
computing='^(SimulationTests|NodeSimulationTests|FuzzCorpusTests|RaftTests|CommitLogTests|MirrorTests|CompressionTests|OperatorTests|AuthorizationTests|GossipTests)'
processes='^ClusterTests'
# Some sixty of them at once would keep each other waiting for longer than their clients wait, and finish no sooner.
few_at_a_time=(--experimental-maximum-parallelization-width "$((3 * $(nproc)))")
# Their clients are many, and would slow all other processes down.
kafka='^ClusterTests\.ReplicationTests/KafkaTests'
# One cluster at a time leaves a processor idle, mostly while it waits for timeouts. So these run in two halves of about equal length.
clusters='^ClusterTests\.ReplicationTests'
first_clusters="$clusters/(?!KafkaTests)[A-K]"
second_clusters="$clusters/[^A-K]"
files='^ArchiveTests'
# Half of what speaks over sockets: all of it at once would keep each other waiting for longer than a client waits.
servers='^(RPCServerTests|KubernetesClientTests|(Logd|BearerTokens|Transport|Replica|GroupProtocols|Broker|KafkaServer|HTTPAPI)Tests)'
# Even these are over 600. Begun together on a slow machine, they keep a test from its first connection for 25 seconds.
dozens_at_a_time=(--experimental-maximum-parallelization-width "$((24 * $(nproc)))")
# They wait out real time-outs of a few seconds, and expect a server's answer within them.
client='^ProgLogClientTests'
# They have a minute or less, and among tests that compute each of their steps would wait for a thread about as long.
timed='^(OperatorTests\.(ControllerTests|LeaderTests)|AuthorizationTests\.ReloadTests|ArchiveTests\.CredentialIssuerTests)'
# An operator that dies at each of its writes: minutes of computing, in which nothing else would get on.
crashes='^OperatorTests\.OperatorCrashTests'
# They compute for long and have no time limit, so they can use the processor time that real processes leave.
simulations='^(SimulationTests|NodeSimulationTests|RaftTests|MirrorTests|OperatorTests\.TraceTests|GossipTests\.GossipSimulationTests)'
# They compute, but within time limits.
properties='^(FuzzCorpusTests|AuthorizationTests)'
gossip='^GossipTests\.(GossipNodeTests|RefusalTests|SerfInteroperationTests|StockAgentTests)'

# each_part RUN [BEGIN PAIR]: calls RUN with a part's name and the arguments that choose its tests, part after part. RUN notes a failure and
# returns, for one failure must not hide the next. With FILTER in the environment, the tests that match it are one part.
# BEGIN is called instead for the parts that may run beside the later ones, and PAIR with the names and filters of two parts that may
# run side by side.
each_part() {
  if [ -n "${FILTER:-}" ]; then
    "$1" unit --skip '^KubernetesTests' --filter "$FILTER"
    return
  fi
  say "unit tests, over sockets too"
  "$1" unit --skip '^KubernetesTests' --skip "$computing" --skip "$processes" --skip "$servers" --skip "$files" --skip "$client"
  "$1" client --filter "$client"
  "$1" servers --filter "$servers" "${dozens_at_a_time[@]}"
  say "simulations, and an operator that crashes"
  "${2:-$1}" simulations --filter "$simulations"
  "${2:-$1}" crashes --filter "$crashes"
  each_part_of_processes "$1" "${3:-}"
  say "gossip, and agents of Serf"
  "$1" gossip --filter "$gossip"
  say "logic and the corpus of the fuzzers"
  "$1" timed --filter "$timed"
  "$1" properties --filter "$properties" --skip "$timed"
  # Kubernetes, which follows, leaves the processors idle for most of its time.
  "${2:-$1}" logic --filter "$computing" --skip "$gossip" --skip "$timed" --skip "$properties" --skip "$crashes" --skip "$simulations"
}

each_part_of_processes() { # RUN [PAIR]
  say "real processes"
  "$1" processes --filter "$processes" --skip "$clusters" "${few_at_a_time[@]}"
  if [ -n "${2:-}" ]; then
    "$2" clusters-1 "$first_clusters" clusters-2 "$second_clusters"
  else
    "$1" clusters --filter "$clusters" --skip "$kafka"
  fi
  "$1" files --filter "$files" --skip "$timed"
  "$1" kafka --filter "$kafka"
}
