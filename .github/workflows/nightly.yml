# Runs what is too long for each landing. test/repo/nightly.test.ts checks that no suite is missing.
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
          - run: npm run simulate:raft -- --seeds 2000
          - run: npm run simulate:raft -- --splits --seeds 2000
          - run: npm run soak -- --minutes 60
          - run: npm run simulate:lifecycle
          - run: npm run explore -- --pairs
          - run: npm run explore -- --raft long
          - run: npm run fuzz
          - run: npm run fuzz:apply
          - run: npm run bit-rot -- --seed "$GITHUB_RUN_NUMBER"
          - run: npm run mutants
          - run: npm run abuse
          - run: npm run test:uploads
          - run: npm run gameday:slips
          - run: npm run gameday:rewind
          - run: npm run gameday:workers
            root: true
            apt: xfsprogs
          - run: npm run power-loss
            root: true
            apt: xfsprogs
          - run: npm run test:chaos-long
            root: true
          - run: npm run test:clients
            apt: rclone restic duplicity python3-boto3 git-annex s3cmd s3fs
          - run: npm run test:services
            conda: true
            apt: >-
              redis-server rabbitmq-server prometheus softhsm2 opensc
              rclone restic duplicity python3-boto3 git-annex s3cmd s3fs
          - run: KUBECONFIG="$PWD/kind.config" npm run test:kubernetes -- --image azimuth:test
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
