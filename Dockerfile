# The images of logd and of the operator, which share one layer with logctl in it: `make build-docker`. Needs BuildKit or buildah.
#
# The final images have no base image: they hold the program, the shared libraries that it links (glibc, libstdc++, libgcc),
# CA certificates and the few files of /etc that glibc reads. hack/kube/image collects them, here and without an engine.
ARG SWIFT_IMAGE=docker.io/library/swift:6.3-bookworm

FROM ${SWIFT_IMAGE} AS toolchain
RUN apt-get update -qq \
  && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
    binutils ca-certificates liblz4-dev libmimalloc2.0 libre2-dev libsnappy-dev libzstd-dev python3 zlib1g-dev \
  && rm -rf /var/lib/apt/lists/*
WORKDIR /src

FROM toolchain AS build
COPY .swift-version Package.swift ./
COPY hack/build hack/common.sh hack/link-check.cpp hack/precompiled.h hack/release.ld hack/toolchain.sh hack/
COPY Sources Sources
# .build outlives this step, so an edit rebuilds only the modules that it touches. A tag of the base image moves to each patch
# release, whose compiler refuses the modules of the one before.
RUN --mount=type=cache,id=proglog-build,target=/src/.build,sharing=locked \
  toolchain=$(swift --version 2>&1) \
  && if [ "$toolchain" != "$(cat .build/toolchain 2>/dev/null)" ]; then \
    find .build -mindepth 1 ! -name buildah-cache-lockfile -delete; \
  fi \
  && echo "$toolchain" > .build/toolchain \
  && hack/build \
  && for name in logd logctl proglog-operator; do .build/release/$name --version || exit; done \
  && strip -o /proglog .build/release/proglog
COPY hack/kube/image hack/kube/image
RUN hack/kube/image --tag proglog --entrypoint /usr/local/bin/logd \
    /proglog:/usr/local/bin/logctl /proglog:/usr/local/bin/logd /proglog:/usr/local/bin/proglog-operator > /image.tar \
  && mkdir /image && tar -xOf /image.tar --wildcards '*/layer.tar' | tar -xp -C /image

# For downloads. Under any name but logd and proglog-operator, the program is logctl.
FROM scratch AS logctl
COPY --from=build /proglog /logctl

# Debian's kcat and curl, the clients that `make run` shows. Not part of a release.
FROM toolchain AS tools-build
RUN apt-get update -qq \
  && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends curl kcat \
  && rm -rf /var/lib/apt/lists/*
COPY hack/kube/image hack/kube/image
RUN hack/kube/image --tag tools --entrypoint /usr/bin/kcat /usr/bin/kcat /usr/bin/curl /bin/sleep > /image.tar \
  && mkdir /image && tar -xOf /image.tar --wildcards '*/layer.tar' | tar -xp -C /image

FROM scratch AS tools
COPY --from=tools-build /image /
ENV PATH=/usr/local/bin:/usr/bin:/bin
USER 65532:65532
ENTRYPOINT ["/usr/bin/kcat"]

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
