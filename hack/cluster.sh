# shellcheck shell=bash
# shellcheck disable=SC2034  # what the sourcing script reads
# The cluster that `hack/run` and `hack/test` work on. Sourced after common.sh; keeps to bash 3.2 as that does.
#
# CLUSTER=auto     for `make run`: Kind where a Docker engine and `kind` are, else the one-node cluster of hack/kube (default)
# CLUSTER=kind     Kind; CLUSTER=kube: hack/kube
# CLUSTER=current  the context that kubectl uses now. Never chosen by itself: these scripts install things.
#
# KIND_NAME (default proglog) names Kind's cluster, and KIND_IMAGE its node image (default: Kind's own). ENGINE_SECONDS (default 20) is
# how long Docker may take to answer. The tests of `make test-system` run on hack/kube only.

KIND_NAME=${KIND_NAME:-proglog}
cluster=''         # kind, kube or current, once chosen
cluster_started='' # yes when start_cluster made it, and it did not run before
cluster_is_new=''  # yes when it had no data either: whoever stops it may delete everything
cluster_access=''  # the command by which a person's shell finds it, and a kubectl for it; empty for the current context
kind_kubeconfig=${KIND_KUBECONFIG:-$PWD/.build/kind/kubeconfig} # it exists from the start of the cluster until its stop

# For the tests. They call load balancers and pods by their addresses, kill containers' processes and read the API server's
# audit log, so the node has to be this machine.
choose_cluster() {
  case ${CLUSTER:-auto} in
    auto | kube) cluster=kube ;;
    kind | current)
      die "CLUSTER=$CLUSTER: the Kubernetes tests call load balancers and pods by their addresses, so they run on hack/kube only.
Leave CLUSTER unset. To try that cluster: make run CLUSTER=$CLUSTER"
      ;;
    *) die "CLUSTER=$CLUSTER: it is auto or kube" ;;
  esac
  [ "$(uname -s)" = Linux ] || die "the Kubernetes tests run on hack/kube, which needs Debian 12 and root"
}

# Prints why Kind cannot be used, or nothing.
kind_obstacle() {
  local words
  if ! command -v kind >/dev/null; then
    echo "kind is not on PATH: install it (https://kind.sigs.k8s.io)"
  elif ! command -v docker >/dev/null; then
    echo "docker is not on PATH: install it (https://docs.docker.com/get-docker)"
  elif ! words=$(within "${ENGINE_SECONDS:-20}" docker info 2>&1); then
    case $words in
      *'permission denied'*) echo "you may not use Docker's socket: add your user to the group docker, and log in again" ;;
      *) echo "no Docker engine answers 'docker info': start Docker" ;;
    esac
    printf '%s\n' "$words" | grep -i -E 'error|cannot|denied' | head -n 1 || true
  fi
}

kind_has_cluster() { kind get clusters 2>/dev/null | grep -x "$KIND_NAME" >/dev/null; }

# Chooses the cluster that was started, whichever `make run` would choose now.
choose_cluster_for_stop() {
  if [ "${CLUSTER:-auto}" = auto ] && [ "$(uname -s)" = Linux ]; then
    CLUSTER=kube
    if [ -e "$kind_kubeconfig" ] || { [ -z "$(kind_obstacle)" ] && kind_has_cluster; }; then CLUSTER=kind; fi
  fi
  choose_cluster_for_run
}

choose_cluster_for_run() {
  local obstacle
  case ${CLUSTER:-auto} in
    auto | kind)
      cluster=kind
      obstacle=$(kind_obstacle)
      if [ -n "$obstacle" ]; then
        if [ "${CLUSTER:-auto}" = kind ] || [ "$(uname -s)" != Linux ]; then die "$obstacle"; fi
        printf 'Using hack/kube instead of Kind, because %s\n' "$obstacle" >&2
        cluster=kube
      fi
      ;;
    kube)
      [ "$(uname -s)" = Linux ] || die "CLUSTER=kube needs Linux: use CLUSTER=kind, with Docker and Kind"
      cluster=kube
      ;;
    current) cluster=current ;;
    *) die "CLUSTER=$CLUSTER: it is auto, kind, kube or current" ;;
  esac
}

start_cluster() {
  case $cluster in
    kind)
      # A kubeconfig of its own, which Kind makes readable for its owner only: the current context stays as it is.
      mkdir -p "${kind_kubeconfig%/*}"
      if kind_has_cluster; then
        kind export kubeconfig --name "$KIND_NAME" --kubeconfig "$kind_kubeconfig" ||
          die "Kind has a cluster $KIND_NAME that does not run: 'docker start $KIND_NAME-control-plane', or delete it with 'make stop'"
      else
        kind create cluster --name "$KIND_NAME" --kubeconfig "$kind_kubeconfig" --wait 120s ${KIND_IMAGE:+--image "$KIND_IMAGE"}
        cluster_started=yes
      fi
      printf -v cluster_access 'export KUBECONFIG=%q' "$kind_kubeconfig"
      ;;
    kube)
      local folder=${KUBE_DIR:-${TMPDIR:-/tmp}/proglog-kube} before after
      [ -d "$folder/etcd" ] || cluster_is_new=yes
      before=$(cat "$folder/pids/etcd" 2>/dev/null || true)
      cluster_started=yes # also what a failing `up` leaves half done is to be stopped
      cluster_access=$(hack/kube/up)
      after=$(cat "$folder/pids/etcd")
      if [ "$before" = "$after" ]; then cluster_started=''; fi
      export PROGLOG_AUDIT_LOG=$folder/log/audit.log
      ;;
    current)
      kubectl version --request-timeout=10s >/dev/null 2>&1 ||
        die "CLUSTER=current: the API server of context '$(kubectl config current-context 2>/dev/null)' does not answer"
      ;;
  esac
  eval "$cluster_access"
  # Kind only waits for the node. CoreDNS is ready once Services work too, which the operator needs from its start.
  if [ "$cluster" = kind ]; then
    kubectl -n kube-system rollout status deployment/coredns --timeout=120s ||
      die "the DNS of Kind's cluster $KIND_NAME is not ready: delete the cluster with 'make stop', and try again"
  fi
}

stop_cluster() {
  case $cluster in
    kind) kind delete cluster --name "$KIND_NAME" --kubeconfig "$kind_kubeconfig" && rm -f "$kind_kubeconfig" ;;
    kube) hack/kube/down ${1:+"$1"} ;;
  esac
}
