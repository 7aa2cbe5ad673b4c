# Each job only calls stages of .ci/run, so a failure can be reproduced on any Debian machine.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  # The linters' findings depend on their versions, so these stages run on Debian 12.
  checks:
    runs-on: ubuntu-24.04
    container: debian:12
    timeout-minutes: 45
    steps:
      - name: Install git, without which the checkout is no repository
        run: |
          apt-get update && apt-get install -y git ca-certificates
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with: {node-version: 26}
      - uses: mamba-org/setup-micromamba@v2
      - name: Install GCC 16, for Debian's headers and libraries
        run: |
          micromamba create -y -q -p /opt/gcc -c conda-forge gcc_impl_linux-64=16
          printf '#!/bin/sh\nexec /opt/gcc/bin/x86_64-conda-linux-gnu-gcc --sysroot=/ "$@"\n' >/usr/local/bin/gcc
          chmod +x /usr/local/bin/gcc
      - run: .ci/run build lint docs sim

  clusters:
    name: ${{ matrix.name }}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        include:
          - {name: x86-64, runner: ubuntu-24.04, stages: test system}
          - {name: arm64, runner: ubuntu-24.04-arm, stages: test system}
          - {name: PostgreSQL 15, runner: ubuntu-24.04, stages: symbols features, major: 15.x}
          - {name: PostgreSQL 16, runner: ubuntu-24.04, stages: symbols features, major: 16.x}
          - {name: PostgreSQL 17, runner: ubuntu-24.04, stages: symbols features, major: 17.x}
          - {name: PostgreSQL 18, runner: ubuntu-24.04, stages: symbols features, major: 18.x}
          - {name: PostgreSQL 19, runner: ubuntu-24.04, stages: symbols features, major: "19"}
    steps:
      - uses: actions/checkout@v4
      - uses: mamba-org/setup-micromamba@v2
        if: endsWith(matrix.major, '.x')
      - name: Allow the user namespaces in which tests partition the network
        run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: sudo env "PATH=$PATH" MAJOR=${{ matrix.major }} .ci/run ${{ matrix.stages }}
