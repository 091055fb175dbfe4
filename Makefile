# `make` alone lists what there is.
SHELL := /bin/bash
.SHELLFLAGS := -eu -o pipefail -c
.DEFAULT_GOAL := help
.PHONY: help deps dev build package run stop check test test-system test-kind test-terraform test-install test-release release-check test-package test-upgrade scale simulate fuzz sanitize bench bench-plot proto manifests format lint image build-docker kube-up kube-down clean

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

release-check: ## Check packages, Kind, the upgrade, simulations and fuzzers; resumes; needs root; STAGES="kind cluster-faults" chooses, STAGES=long takes a day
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

test-upgrade: ## Test the way from the previous release of the servers, FROM=COMMIT: its data, and a roll under load
	@hack/test-upgrade $(or $(FROM),$(error FROM=COMMIT names the earlier release))

##@ Simulators, fuzzers and sanitizers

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

##@ Measurements

bench: ## Build and run the benchmarks; BENCH="NAME..." chooses
	@hack/deps --all
	hack/build proglog Benchmarks
	sync # what the build has left for the disk to write would be measured
	.build/release/Benchmarks $(BENCH)

bench-plot: deps ## Draw .build/latency.svg from the RESULTS of 'make bench BENCH=steady'
	.venv/bin/python3 -m pip install --quiet matplotlib==3.10.3
	.venv/bin/python3 -B Benchmarks/Python/steady_plot.py $(or $(RESULTS),.build/steady.jsonl) .build/latency.svg

scale: ## Measure the operator with RESOURCES ProgLogs (default 1000) at rest for SECONDS (default 600), and after a 410
	@hack/scale $(or $(RESOURCES),1000) $(or $(SECONDS),600)
