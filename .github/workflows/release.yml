# A tag such as v0.2.0 publishes the images for x86-64 and Arm, the charts as OCI artifacts, and a release with charts, manifests,
# logctl, the list of images and checksums.
#
# Secrets: REGISTRY_USER and REGISTRY_TOKEN. Variables: REGISTRY, the registry's host (empty: Docker Hub); NAMESPACE, where the images
# go (empty: proglog, which the charts name); CHARTS, where the charts go, as oci://HOST/NAMESPACE (empty: to the release alone).
name: Release
on:
  push:
    tags: ["v*"]

permissions:
  contents: write

env:
  IMAGES: ${{ vars.REGISTRY && format('{0}/', vars.REGISTRY) || '' }}${{ vars.NAMESPACE || 'proglog' }}

jobs:
  images:
    name: Images for ${{ matrix.platform }}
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
      - name: Build and push
        run: |
          hack/image --engine docker --tag release
          for name in logd operator; do
            docker tag "proglog/$name:release" "$IMAGES/$name:${GITHUB_REF_NAME#v}-${{ matrix.platform }}"
            docker push "$IMAGES/$name:${GITHUB_REF_NAME#v}-${{ matrix.platform }}"
          done
      - name: logctl, from the same build
        run: |
          docker build --target logctl --output built .
          mv built/logctl logctl-linux-${{ matrix.platform }}
      - uses: actions/upload-artifact@v4
        with:
          name: logctl-${{ matrix.platform }}
          path: logctl-linux-${{ matrix.platform }}

  publish:
    name: Publish
    needs: images
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v4
      - uses: docker/login-action@v3
        with:
          registry: ${{ vars.REGISTRY }}
          username: ${{ secrets.REGISTRY_USER }}
          password: ${{ secrets.REGISTRY_TOKEN }}
      - name: One name for both platforms
        run: |
          version=${GITHUB_REF_NAME#v}
          for name in logd operator; do
            docker buildx imagetools create --tag "$IMAGES/$name:$version" "$IMAGES/$name:$version-amd64" "$IMAGES/$name:$version-arm64"
          done
      - uses: actions/download-artifact@v4
        with:
          pattern: logctl-*
          merge-multiple: true
          path: built
      - name: Collect the files
        run: |
          version=${GITHUB_REF_NAME#v}
          IMAGES="$IMAGES/logd:$version $IMAGES/operator:$version" \
            hack/release "$version" dist built/logctl-linux-amd64=logctl-linux-amd64 built/logctl-linux-arm64=logctl-linux-arm64
      - name: Charts
        if: vars.CHARTS
        env:
          CHARTS: ${{ vars.CHARTS }}
        run: for chart in dist/*.tgz; do helm push "$chart" "$CHARTS"; done
      - name: Release
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$GITHUB_REF_NAME" --generate-notes dist/*
