# The images of logd and of the operator, which share one layer with logctl in it: `make build-docker`.
#
# The final images have no base image: they hold the program, the shared libraries that it links (glibc, libstdc++, zlib, snappy, lz4, zstd),
# CA certificates and the few files of /etc that glibc reads. hack/kube/image collects them, here and without an engine.
ARG SWIFT_IMAGE=swift:6.3-bookworm

FROM ${SWIFT_IMAGE} AS build
RUN apt-get update -qq \
  && apt-get install -y -qq --no-install-recommends \
    binutils ca-certificates libcurl4-openssl-dev liblz4-dev libsnappy-dev libssl-dev libyaml-dev libzstd-dev python3 \
    zlib1g-dev \
  && rm -rf /var/lib/apt/lists/*
WORKDIR /src
COPY Package.swift ./
COPY Sources Sources
# The manifest names the benchmarks and the test targets too, and the package manager wants their folders.
COPY Benchmarks Benchmarks
COPY Tests Tests
COPY Fuzzing Fuzzing
COPY hack/build hack/common.sh hack/release.ld hack/release.order.gz hack/
RUN hack/build proglog logctl && strip -o /logctl .build/release/logctl
COPY hack/kube/image hack/kube/image
RUN program=.build/release/proglog \
  && hack/kube/image --strip --tag proglog --entrypoint /usr/local/bin/logd \
    $program:/usr/local/bin/logctl $program:/usr/local/bin/logd $program:/usr/local/bin/proglog-operator > /image.tar \
  && mkdir /image && tar -xOf /image.tar --wildcards '*/layer.tar' | tar -xp -C /image

# For downloads: logctl alone, which works under any name.
FROM scratch AS logctl
COPY --from=build /logctl /

FROM scratch AS programs
COPY --from=build /image /
ENV PATH=/usr/local/bin:/usr/bin:/bin
USER 65532:65532

FROM programs AS operator
EXPOSE 8081
ENTRYPOINT ["/usr/local/bin/proglog-operator"]

FROM programs AS logd
EXPOSE 8400 8401 8401/udp 8080 8402 9092
ENTRYPOINT ["/usr/local/bin/logd"]
