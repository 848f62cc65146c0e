# Three copies of the application. They are three services, because the replicas of one service would share a volume.
x-copy: &copy
  build: { context: ., dockerfile: Containerfile }
  restart: unless-stopped
  stop_grace_period: 30s
  # The name "seats" stands for all copies that are running.
  networks: { default: { aliases: [seats] } }
  healthcheck:
    test: [CMD, node, -e, "fetch('http://127.0.0.1:8080/ready').then(({ ok }) => process.exit(ok ? 0 : 1))"]
    interval: 5s
    start_period: 1m

services:
  seats-1:
    <<: *copy
    environment: { SEEDS: 'wss://seats:7181', ADVERTISE: 'wss://seats-1:7181' }
    ports: ['127.0.0.1:8081:8080']
    volumes: ['data-1:/var/lib/seats', './tls:/etc/seats/tls:ro']
  seats-2:
    <<: *copy
    environment: { SEEDS: 'wss://seats:7181', ADVERTISE: 'wss://seats-2:7181' }
    ports: ['127.0.0.1:8082:8080']
    volumes: ['data-2:/var/lib/seats', './tls:/etc/seats/tls:ro']
  seats-3:
    <<: *copy
    environment: { SEEDS: 'wss://seats:7181', ADVERTISE: 'wss://seats-3:7181' }
    ports: ['127.0.0.1:8083:8080']
    volumes: ['data-3:/var/lib/seats', './tls:/etc/seats/tls:ro']

volumes: { data-1: {}, data-2: {}, data-3: {} }
