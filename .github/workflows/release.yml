# A tag such as v0.3.0 publishes the images for x86-64 and Arm, the charts as OCI artifacts, and a release with charts, manifests,
# logctl, packages, the list of images and checksums. Nothing is pushed unless every long stage of hack/release-check passes, and
# its stages `install` and `package`, and `make test` on Arm.
#
# Secrets: REGISTRY_USER and REGISTRY_TOKEN. Variables: REGISTRY, the registry's host (empty: Docker Hub); NAMESPACE, where the images
# go (empty: proglog); CHARTS, where the charts go, as oci://HOST/NAMESPACE (empty: to the release alone). The published charts and
# manifests name the images where they went.
name: Release
on:
  push:
    tags: ["v*"]

permissions:
  contents: read

env:
  IMAGES: ${{ vars.REGISTRY && format('{0}/', vars.REGISTRY) || '' }}${{ vars.NAMESPACE || 'proglog' }}

jobs:
  plan:
    name: The tag is the version of the code and the charts
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    outputs:
      stages: ${{ steps.list.outputs.stages }}
    steps:
      - uses: actions/checkout@v4
      - env:
          REGISTRY: ${{ vars.REGISTRY }}
          NAMESPACE: ${{ vars.NAMESPACE }}
        run: hack/release "${GITHUB_REF_NAME#v}" "$(mktemp -d)"
      - id: list
        run: echo "stages=$(hack/release-check --list images install package upgrade-kind long | jq -Rnc '[inputs]')" >>"$GITHUB_OUTPUT"

  # A runner for each stage, because GitHub ends a job after six hours.
  test:
    name: Stage ${{ matrix.stage }}
    needs: plan
    strategy:
      fail-fast: false
      matrix:
        stage: ${{ fromJSON(needs.plan.outputs.stages) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    # The Dockerfile's toolchain. The rest is for hack/kube, as in ci.yml.
    container:
      image: swift:6.3-bookworm
      options: --privileged --cgroupns=host --init
      volumes: [/tmp]
    env:
      # The data size for the stage `tier`: a runner has only 14 GB of disk.
      GB: 4
      # hack/kind/sandbox would keep Docker's data in /var/tmp, and containerd's overlays cannot lie on the container's own.
      TMPDIR: /tmp
    steps:
      - uses: actions/checkout@v4
        with:
          # The upgrades build the released commits.
          fetch-depth: 0
      - uses: ./.github/actions/set-up
      - name: Apache Kafka, for the stages that run it
        if: contains(fromJSON('["unit", "kube", "release", "monitoring", "mirror"]'), matrix.stage)
        run: |
          curl --fail --silent --show-error --retry 5 --output /tmp/kafka.tgz https://archive.apache.org/dist/kafka/4.3.0/kafka_2.13-4.3.0.tgz
          mkdir /opt/kafka
          tar -xzf /tmp/kafka.tgz --strip-components 1 -C /opt/kafka
          echo KAFKA_HOME=/opt/kafka >>"$GITHUB_ENV"
      - run: make release-check STAGES=${{ matrix.stage }}
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: reports-${{ matrix.stage }}
          path: |
            .build/release-check
            .build/reports
          include-hidden-files: true
          if-no-files-found: ignore

  # Only real Arm processors show the faults that their weaker ordering of memory allows.
  arm:
    name: Tests on Arm
    needs: plan
    runs-on: ubuntu-24.04-arm
    timeout-minutes: 120
    container:
      image: swift:6.3-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/set-up
      - run: make test
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: reports-arm
          path: .build/reports
          include-hidden-files: true
          if-no-files-found: ignore

  images:
    name: Images for ${{ matrix.platform }}
    needs: [test, arm]
    strategy:
      matrix:
        include:
          - {platform: amd64, runner: ubuntu-24.04}
          - {platform: arm64, runner: ubuntu-24.04-arm}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - uses: docker/login-action@v3
        with:
          registry: ${{ vars.REGISTRY }}
          username: ${{ secrets.REGISTRY_USER }}
          password: ${{ secrets.REGISTRY_TOKEN }}
      - name: Build the images, and logctl from the same build
        run: |
          hack/image --engine docker --tag release
          docker build --target logctl --output built .
          mv built/logctl logctl-linux-${{ matrix.platform }}
          hack/package logctl-linux-${{ matrix.platform }}
          mv .build/packages/* .
      - name: The images start, and so does logctl on bare systems
        run: |
          for name in logd operator; do docker run --rm "proglog/$name:release" --version; done
          for system in debian:12-slim ubuntu:24.04; do
            docker run --rm --volume "$PWD/logctl-linux-${{ matrix.platform }}:/logctl:ro" "$system" /logctl --version
          done
      - name: Push
        run: |
          for name in logd operator; do
            docker tag "proglog/$name:release" "$IMAGES/$name:${GITHUB_REF_NAME#v}-${{ matrix.platform }}"
            docker push "$IMAGES/$name:${GITHUB_REF_NAME#v}-${{ matrix.platform }}"
          done
      - uses: actions/upload-artifact@v4
        with:
          name: logctl-${{ matrix.platform }}
          path: |
            logctl-linux-${{ matrix.platform }}
            proglog*.deb
            proglog-*.tar.gz

  publish:
    name: Publish
    needs: images
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v4
      - uses: docker/login-action@v3
        with:
          registry: ${{ vars.REGISTRY }}
          username: ${{ secrets.REGISTRY_USER }}
          password: ${{ secrets.REGISTRY_TOKEN }}
      - uses: actions/download-artifact@v4
        with:
          pattern: logctl-*
          merge-multiple: true
          path: built
      - name: Collect the files
        env:
          REGISTRY: ${{ vars.REGISTRY }}
          NAMESPACE: ${{ vars.NAMESPACE }}
        run: |
          hack/release "${GITHUB_REF_NAME#v}" dist built/logctl-linux-amd64=logctl-linux-amd64 built/logctl-linux-arm64=logctl-linux-arm64 \
            built/*.deb built/*.tar.gz
      # From the list, so that these are the images that the files name.
      - name: One name for both platforms
        run: |
          while read -r image; do
            docker buildx imagetools create --tag "$image" "$image-amd64" "$image-arm64"
          done <dist/images.txt
      - name: Charts
        if: vars.CHARTS
        env:
          CHARTS: ${{ vars.CHARTS }}
        run: for chart in dist/*.tgz; do helm push "$chart" "$CHARTS"; done
      - name: Release
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$GITHUB_REF_NAME" --generate-notes dist/*
