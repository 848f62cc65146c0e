# Runs each step of .ci/run as a job of its own. The nightly run, and one that is started by hand, are the full tests,
# with a job for each part.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

env:
  # What a hosted job cannot try. Its container may not mount file systems or make namespaces, and it has no conda packages.
  FLOTILLA_ALLOWED_SKIPS: |
    apps/server/e2e/disk.test.ts > a server reports its full disk
    apps/server/e2e/waiting.test.ts > a disk that is not mounted
    packages/6-entry/flotilla/e2e/bucket-backups.test.ts
    packages/2-multi-raft/storage-node/src/full-disk.slow.test.ts
    packages/2-multi-raft/storage-node/src/folder-lock.slow.node.test.ts > containers that share a volume
    tools/checks/test/ci.test.mjs > actionlint

jobs:
  usual:
    if: github.event_name == 'push' || github.event_name == 'pull_request'
    strategy:
      fail-fast: false
      matrix:
        step: [fast, simulator, types, lint, site, checks, nightly-proof, slow, deno, chromium, e2e, nightly-share]
    env:
      ARGUMENTS: ${{ matrix.step }}
    timeout-minutes: 45
    runs-on: ubuntu-latest
    # Debian, because Ubuntu has its browsers only as snaps.
    container: &debian
      image: node:26-bookworm
      options: --init --shm-size 2g
    steps: &steps
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # The upgrade test builds earlier releases.
          persist-credentials: false
      - run: git config --system --add safe.directory '*'
      - if: contains(env.ARGUMENTS, 'slow') || contains(env.ARGUMENTS, 'code')
        run: .ci/fetch-test-data
      - run: echo "$ARGUMENTS" | xargs .ci/run
        env:
          HOME: /root # Firefox refuses to start in a home folder of another user.

  full:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    strategy:
      fail-fast: false
      matrix:
        part: [code, installs, servers, applications, proofs]
    env:
      ARGUMENTS: --full ${{ matrix.part }}
    timeout-minutes: 120
    runs-on: ubuntu-latest
    container: *debian
    steps: *steps
