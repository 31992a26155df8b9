name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      targets: ${{ steps.list.outputs.targets }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - id: list
        shell: bash
        run: |
          targets=$(make nightly-list | jq --raw-input --null-input --compact-output '[inputs]')
          echo "targets=$targets" >>"$GITHUB_OUTPUT"

  # Each target has its own job, because GitHub stops a job after six hours.
  target:
    name: ${{ matrix.target }}
    needs: list
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    strategy:
      fail-fast: false
      max-parallel: 10 # leaves runners for pull requests
      matrix:
        target: ${{ fromJSON(needs.list.outputs.targets) }}
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # some targets build earlier commits
          persist-credentials: false
      - run: .github/debian/run make nightly "NIGHTLY=$TARGET" "CROWD=$CROWD"
        env:
          TARGET: ${{ matrix.target }}
          # A hosted runner does not have the memory for a million calls.
          CROWD: ${{ fromJSON('{"million":500000,"million-ringing":500000}')[matrix.target] }}

  govulncheck:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      # The container has the version of Go, and so the standard library, that a release is built with.
      - run: .github/debian/run make vulncheck
