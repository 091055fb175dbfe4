name: Set up
description: Prepares a container of swift:6.3-bookworm for the Makefile's targets.
runs:
  using: composite
  steps:
    - shell: bash
      run: |
        apt-get update -qq
        apt-get install -y -qq --no-install-recommends bzip2 ca-certificates curl make procps
        # The runner's user owns the checkout, and the container's is root.
        git config --system --add safe.directory '*'
    - uses: mamba-org/setup-micromamba@v2
      with:
        micromamba-binary-path: /usr/local/bin/micromamba
        init-shell: none
        generate-run-shell: false
    - shell: bash
      run: make deps
