name: Tests

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
    inputs:
      seed:
        description: The seed of an earlier run to repeat. By default, a new one is drawn.

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        python: ["3.14", "3.15"]
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version: ${{ matrix.python }}
          cache: pip
          cache-dependency-path: constraints.txt
      - uses: actions/cache@v4
        with:
          path: ~/.cache/oneleader # solver answers and compiled models
          key: oneleader-${{ matrix.python }}-${{ github.sha }}
          restore-keys: oneleader-${{ matrix.python }}-
      - run: .ci/run

  macos:
    runs-on: macos-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
          cache: pip
          cache-dependency-path: constraints.txt
      - run: make test

  # A separate job draws the seed, so that all shards share it, and "Re-run failed jobs" keeps it.
  seed:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 5
    outputs:
      seed: ${{ steps.draw.outputs.seed }}
    steps:
      - id: draw
        env:
          SEED: ${{ inputs.seed }}
        run: |
          seed=${SEED:-$SRANDOM}
          if ! [[ $seed =~ ^(0|[1-9][0-9]{0,9})$ ]] || ((seed >= 2 ** 32)); then
            echo "::error::invalid seed (expected a number below 2^32)"
            exit 1
          fi
          echo "seed=$seed" >> "$GITHUB_OUTPUT"
          echo "::notice title=Seed $seed::To repeat a failure: make full SEED=$seed ARGS=TEST_ID"

  full:
    needs: seed
    runs-on: ubuntu-latest
    timeout-minutes: 300
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6, 7, 8]
    env:
      SEED: ${{ needs.seed.outputs.seed }}
      SHARD: ${{ matrix.shard }}/${{ strategy.job-total }}
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - run: make full SEED="$SEED" ARGS="--shard $SHARD"

  external:
    needs: seed
    runs-on: ubuntu-latest
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3]
    env:
      SEED: ${{ needs.seed.outputs.seed }}
      SHARD: ${{ matrix.shard }}/${{ strategy.job-total }}
    container:
      image: python:3.14-bookworm # the package names in .ci/install-tools are Debian 12's
      options: --init --privileged --shm-size 2g # for network namespaces, disk images and Ray
    steps:
      - uses: actions/checkout@v5
      - uses: mamba-org/setup-micromamba@v2
      - run: git config --global --add safe.directory '*'
      # With --exhaustive, TLC, Rumur and Lean run even if their results are recorded.
      - run: make external SEED="$SEED" ARGS="--exhaustive --timeout 3600 --shard $SHARD"
