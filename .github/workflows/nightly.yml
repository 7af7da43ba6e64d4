# Runs what is too long for each commit. test/repo/nightly.test.ts checks that no suite is missing.
name: nightly

on:
  schedule:
    - cron: '17 1 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  suite:
    name: ${{ matrix.run }}
    # This image has Docker, kind, kubectl, helm, Go, Maven and Java 17.
    runs-on: ubuntu-24.04
    timeout-minutes: 350
    strategy:
      fail-fast: false
      matrix:
        # `root` is for suites that mount file systems or create network namespaces.
        include:
          - run: npm run simulate -- --cpu-minutes 240 --keep-going
          - run: npm run simulate -- --seeds 100 --twice
          - run: npm run suite raft -- --seeds 2000
          - run: npm run suite raft -- --splits --seeds 2000
          - run: npm run soak -- --minutes 60
          - run: npm run suite lifecycle
          - run: npm run suite durability
          - run: npm run suite explore -- --pairs
          - run: npm run suite explore -- --raft long
          - run: npm run suite fuzz
          - run: npm run suite fuzz-apply
          - run: npm run suite bit-rot
          - run: npm run suite mutants
          - run: npm run suite abuse
          - run: npm run suite uploads
          - run: npm run suite operator-errors
          - run: npm run suite ransomware
          - run: npm run suite worker-crashes
            root: true
            apt: xfsprogs
          - run: npm run suite power-loss
            root: true
            apt: xfsprogs
          - run: npm run suite chaos-long
            root: true
          - run: npm run suite clients
            apt: rclone restic duplicity python3-boto3 git-annex s3cmd s3fs
          - run: npm run suite services
            conda: true
            apt: >-
              redis-server rabbitmq-server prometheus softhsm2 opensc
              rclone restic duplicity python3-boto3 git-annex s3cmd s3fs
          - run: KUBECONFIG="$PWD/kind.config" npm run suite kubernetes -- --image azimuth:test
            kind: true
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - if: matrix.apt
        run: sudo apt-get update && sudo apt-get install --yes ${{ matrix.apt }}
      - if: matrix.conda
        uses: mamba-org/setup-micromamba@v2
      - if: matrix.kind
        run: |
          docker build --file deploy/Dockerfile --tag azimuth:test .
          kind create cluster --config test/kubernetes/kind.yaml --kubeconfig kind.config
          kind load docker-image azimuth:test
      - run: npm ci && npm run build
      - run: ${{ matrix.root && 'sudo env "PATH=$PATH"' || '' }} ${{ matrix.run }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-${{ strategy.job-index }}
          path: |
            dist/simulation
            /tmp/azimuth-soak-*/**/*.log
          if-no-files-found: ignore
