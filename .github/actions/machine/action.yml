name: Machine
description: Adds to the image node:24-bookworm what the checks need and do not install themselves.

runs:
  using: composite
  steps:
    - name: Let root use git in the checkout, which belongs to the runner's user
      shell: bash
      # A clone of the checkout is checked by the path of its .git, so one path is not enough.
      run: git config --system --add safe.directory '*'
    - uses: actions/setup-go@924ae3a1cded613372ab5595356fb5720e22ba16 # v6.5.0
      with:
        # This takes the newest patch. A go.mod would give 1.26.0, whose crypto/x509 can panic.
        go-version: "1.26"
        check-latest: true
        cache-dependency-path: tools/interop/*/go.sum
    - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
      with:
        micromamba-version: 2.9.0-0
        init-shell: none
    - name: Install Python's pip and urllib3
      shell: bash
      run: apt-get update && apt-get install --yes --no-install-recommends python3-pip python3-urllib3
