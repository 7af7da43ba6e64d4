# Three zones on one machine, with S3 at the ports 9000, 9010 and 9020, and the console at 9005,
# 9015 and 9025. In this directory:
#
#   echo "AZIMUTH_CLUSTER_SECRET=$(openssl rand -hex 32)" > .env      (once; keep this file)
#   docker compose up --detach --wait
#   docker compose exec zone-a azimuth server credentials
#   docker compose kill zone-b
name: azimuth

x-server: &server
  build: { context: .., dockerfile: deploy/Dockerfile }
  environment:
    AZIMUTH_CLUSTER_SECRET: ${AZIMUTH_CLUSTER_SECRET:?see the top of docker-compose.yml}
    AZIMUTH_JOIN: zone-a,zone-b,zone-c
    AZIMUTH_LISTEN_HOST: '::'
    # By default, each server would start workers for all cores of this one machine.
    AZIMUTH_WORKERS: ${AZIMUTH_WORKERS:-1}
  read_only: true
  cap_drop: [ALL]
  restart: unless-stopped
  stop_grace_period: 60s
  healthcheck:
    # The command has no spaces, because Podman 4 splits the arguments at them.
    test: [CMD, node, -e, "fetch('http://127.0.0.1:9004/readyz').then(r=>process.exit(r.ok?0:1))"]
    interval: 10s
    start_period: 10m

services:
  zone-a:
    <<: *server
    command: server --zone a --host zone-a
    ports: ['127.0.0.1:9000:9000', '127.0.0.1:9005:9005']
    volumes: ['zone-a:/data']
  zone-b:
    <<: *server
    command: server --zone b --host zone-b
    ports: ['127.0.0.1:9010:9000', '127.0.0.1:9015:9005']
    volumes: ['zone-b:/data']
  zone-c:
    <<: *server
    command: server --zone c --host zone-c
    ports: ['127.0.0.1:9020:9000', '127.0.0.1:9025:9005']
    volumes: ['zone-c:/data']

volumes: { zone-a: {}, zone-b: {}, zone-c: {} }
