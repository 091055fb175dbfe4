# `make` alone lists what there is.
SHELL := /bin/bash
.SHELLFLAGS := -eu -o pipefail -c
.DEFAULT_GOAL := help
.PHONY: help deps dev build package run stop check test test-system test-kind test-terraform test-install test-release release-check test-long test-package test-upgrade test-openapi test-schemas crash cluster-faults kafka-faults disk-faults follower-faults power-faults greedy-test mirror-test tier-test test-monitoring scale simulate fuzz sanitize bench bench-plot proto manifests format lint image build-docker kube-up kube-down clean

# Inputs to each target of `make fuzz`.
RUNS ?= 10000000

help:
	@awk -F ':.*## ' '/^##@ / { printf "%s%s\n", gap, substr($$0, 5); gap = "\n" } \
		/^[a-z-]+:.*## / { printf "  make %-15s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)
	@echo
	@echo "  CLUSTER=auto|kind|kube|current chooses the Kubernetes of 'run' and 'stop' (hack/cluster.sh)"

##@ Every day

dev: ## Make the quick build and run one node on loopback; FLAGS="..." go to logd
	@hack/dev $(FLAGS)

run: ## Start a Kubernetes, install the operator, make a log, produce and consume
	@hack/run

stop: ## End what 'make run' started
	@hack/run --stop

check: ## Lint the changed files and run their targets' tests; BASE=COMMIT to compare with; DEPENDENTS=1 tests what imports them too
	@hack/deps --check
	@status=0; hack/logged lint hack/lint --changed || status=1; hack/test changed && exit $$status

test: ## Test logic, sockets, sampled seeds, the comparison with Kafka and one failover; PARTS="..." or FILTER=REGEX choose among all tests
	@hack/test $(or $(PARTS),$(if $(FILTER),all,basic))

test-system: ## Run all other tests: clusters, clients, the browser, Kubernetes, planted faults; needs root; takes PARTS and FILTER
	@hack/test $(or $(PARTS),system)

##@ The checkout

deps: ## Install what all tests and lint need (apt packages, .venv); other targets install their share
	@hack/deps

format: ## Format the Swift and Python code in place
	@hack/deps --check
	@hack/lint --format

lint: deps ## Check format, generated files, charts and scripts
	@hack/lint

proto: ## Generate Sources/Formats/ProgLogAPI/Generated from Proto/
	@hack/generate-protos

manifests: ## Generate manifests/, the chart's resource definitions and their reference page from their sources
	@hack/manifests

kube-up: ## Start the one-node Kubernetes of hack/kube
	@hack/kube/up

kube-down: ## Stop it; WIPE=1 deletes its data too
	@hack/kube/down $(if $(WIPE),--wipe)

clean: ## Delete what was built, and .venv
	rm -rf .build .build-* .venv Package.resolved

##@ Programs and images

build: ## Build logd, logctl and proglog-operator for release, into .build/release (30 minutes or more on two cores)
	@hack/deps --build
	hack/build

package: ## Build a tarball and a Debian package, into .build/packages
	@hack/package

image: ## Build the images; without a container engine into .build/images; TAG is the charts' unless set
	@hack/image $(if $(TAG),--tag $(TAG))

build-docker: ## Build the images with Docker
	@hack/image --engine docker $(if $(TAG),--tag $(TAG))

##@ Before a release

release-check: ## Check a release: one build, packages, Kind, the upgrade, simulations and fuzzers; resumes; needs root; STAGES="kind fuzz"
	@hack/release-check $(STAGES)

test-release: ## Run the tests of real processes and pods against the programs of 'make build'; PARTS="programs kube"
	@CONFIGURATION=release hack/test $(or $(filter-out scripts,$(PARTS:unit=programs)),programs kube)

test-kind: ## Run 'make run', the manual's lines, ROUNDS (default 20) new users and sizes, and failing nodes on real Kind; PARTS=one-node|several-nodes
	@hack/test-kind

test-terraform: ## Apply, scale and destroy the modules of terraform/ with OpenTofu, on real pods and with moto for AWS; needs root
	@hack/test-terraform

test-install: ## Install the packages of 'make package' on a minimal Debian, and run the quick start there; needs root
	@hack/test-install

test-package: ## Run the README's Swift example from a package that depends on this one by URL, and build the DocC pages
	@hack/test-package

test-upgrade: ## Test the way from an earlier release of the servers, FROM=COMMIT: its data, and a roll under load
	@hack/test-upgrade $(or $(FROM),$(error FROM=COMMIT names the earlier release))

test-long: ## Run every test at full length, for a day or more; needs root and KAFKA_HOME; STAGES="mirror tier" chooses (hack/test-long --list)
	@hack/test-long $(STAGES)

##@ Long tests of one feature

test-openapi: deps ## Run schemathesis against the HTTP API and its OpenAPI file; SEED=N (default 1); EXAMPLES=N (default 100)
	hack/quick build --product proglog
	.venv/bin/python3 -B Tests/ClusterTests/Python/http_openapi.py .build/quick/release/{logd,logctl} $(or $(SEED),1) $(or $(EXAMPLES),100)

test-schemas: deps ## Test the schema registry and logctl with Confluent's serializers; KARAPACE, CONFLUENT_JARS: docs/internals/kafka-testing.md; SEED=N
	hack/quick build --product proglog
	.venv/bin/python3 -B Tests/ClusterTests/Python/schema_comparison.py .build/quick/release/{logd,logctl} $(or $(SEED),1) $(or $(ROUNDS),5)

test-monitoring: deps ## Run Prometheus on a cluster until each alert about groups has fired (17 minutes); Kafka's tool too with KAFKA_HOME
	PROGLOG_MONITORING=$(CURDIR)/manifests/monitoring hack/quick test --filter ClusterTests.ReplicationTests/MetricsTests

mirror-test: deps ## Move from the Apache Kafka in KAFKA_HOME through ROUNDS of kills (default 20); FILTER=NAME; LOGS=FOLDER
	@: $(or $(KAFKA_HOME),$(error KAFKA_HOME=FOLDER names an Apache Kafka 4.3))
	hack/build
	LOGD=.build/release/logd LOGCTL=.build/release/logctl \
		.venv/bin/python3 -B Tests/ClusterTests/Python/mirror_from_kafka.py $(if $(FILTER),-k $(FILTER))

tier-test: deps ## Write GB (default 20) through disks of 500 MB into SeaweedFS (WEED, or from hack/deps --all), and read it back; needs root
	@PATH="$$PATH:$(CURDIR)/.venv/bin"; command -v $(or $(WEED),weed) >/dev/null || { echo "SeaweedFS is missing: run 'hack/deps --all', or set WEED" >&2; exit 1; }
	hack/build
	PATH="$$PATH:$(CURDIR)/.venv/bin" .venv/bin/python3 -B Benchmarks/Python/tier_load.py $(or $(GB),20)

greedy-test: deps ## Let one user push every limit for SECONDS (default 60) while another team goes on; ONLY=REGEX; LOGS=FOLDER
	hack/build
	LOGD=.build/release/logd LOGCTL=.build/release/logctl \
		.venv/bin/python3 -B Benchmarks/Python/greedy_user.py $(or $(SECONDS),60)

##@ Faults

simulate: ## Simulate WHAT=log (power lost at every storage operation), cluster, node, queues, retention, merge, gossip or operator; SEEDS=N; FIRST=N; MINUTES=N
ifeq ($(WHAT),operator)
	$(if $(MINUTES),$(error WHAT=operator takes SEEDS=N, and no MINUTES))
	PROGLOG_TRACES=1 swift build --build-system native -c release -Xswiftc -enable-testing \
		--scratch-path .build/traces --product OperatorTraces
	.build/traces/release/OperatorTraces $(if $(SEEDS),--seeds $(SEEDS)) $(if $(FIRST),--first $(FIRST))
else
	hack/build Simulate
	.build/release/Simulate $(patsubst queues,node --queues,$(or $(WHAT),log)) $(if $(SEEDS),--seeds $(SEEDS)) $(if $(FIRST),--first $(FIRST)) \
		$(if $(MINUTES),--minutes $(MINUTES))
endif

fuzz: ## Fuzz the decoders with libFuzzer; RUNS=10000000 each, TARGETS="gzip ..." chooses
	@hack/fuzz --runs $(RUNS) $(TARGETS)

sanitize: deps ## Run the tests without Kubernetes under ThreadSanitizer and AddressSanitizer; SANITIZERS="thread" chooses
	@hack/sanitize $(SANITIZERS)

crash: ## Kill a server under load, ROUNDS times (default 200), and look for lost records
	PROGLOG_CRASH_ROUNDS=$(or $(ROUNDS),200) hack/quick test --filter ClusterTests.CrashTests

cluster-faults: ## Kill, stop, cut off, fill and wipe nodes of clusters under load, ROUNDS times each (default 100); SEED=N
	hack/build
	PROGLOG_PROGRAMS=$(CURDIR)/.build/release PROGLOG_CLUSTER_ROUNDS=$(or $(ROUNDS),100) \
		$(if $(SEED),PROGLOG_CLUSTER_SEED=$(SEED)) hack/quick test --filter ClusterTests.ReplicationTests

kafka-faults: ## Run Kafka's clients through ROUNDS faults (default 300); SEED=N; LOGS=FOLDER
	@hack/deps --librdkafka
	PROGLOG_KAFKA_FAULTS=$(or $(ROUNDS),300) $(if $(SEED),PROGLOG_CLUSTER_SEED=$(SEED)) \
		$(if $(LOGS),PROGLOG_KAFKA_LOGS=$(LOGS)) hack/quick test --filter 'ClusterTests.*UnderFaults'

disk-faults: deps ## Freeze and slow the disks of three nodes, and measure the consumers' pauses; needs root
	hack/build
	LOGD=.build/release/logd LOGCTL=.build/release/logctl PYTHONPATH=Tests/ClusterTests/Python \
		.venv/bin/python3 -B Benchmarks/Python/half_broken_disk.py

follower-faults: deps ## Slow and cut off the followers that consumers were moved to, and measure their delays; needs root
	hack/build
	LOGD=.build/release/logd LOGCTL=.build/release/logctl PYTHONPATH=Tests/ClusterTests/Python \
		.venv/bin/python3 -B Benchmarks/Python/follower_faults.py .build

power-faults: ## Shut the file systems of three nodes down without a flush, ROUNDS times each (default 5); needs root
	@hack/deps --all
	hack/build
	LOGD=.build/release/logd LOGCTL=.build/release/logctl PYTHONPATH=Tests/ClusterTests/Python \
		.venv/bin/python3 -B Benchmarks/Python/power_cuts.py

##@ Measurements

bench: ## Build and run the benchmarks; BENCH="NAME..." chooses
	@hack/deps --all
	hack/build proglog EchoServer Benchmarks
	sync # what the build has left for the disk to write would be measured
	.build/release/Benchmarks $(BENCH)

bench-plot: deps ## Draw .build/latency.svg from the RESULTS of 'make bench BENCH=steady'
	.venv/bin/python3 -m pip install --quiet matplotlib==3.10.3
	.venv/bin/python3 -B Benchmarks/Python/steady_plot.py $(or $(RESULTS),.build/steady.jsonl) .build/latency.svg

scale: ## Measure the operator with RESOURCES ProgLogs (default 1000) at rest for SECONDS (default 600), and after a 410
	@hack/scale $(or $(RESOURCES),1000) $(or $(SECONDS),600)
