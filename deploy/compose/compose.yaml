# Three nodes, PostgreSQL and HAProxy on one machine (docs/install.md):
#
#   ./make-secrets
#   docker compose up --build --detach
#
# All ports are published on 127.0.0.1 only, because nothing here has TLS for clients.
name: ringfleet

x-settings: &settings
  RINGFLEET_CLIENT_ADDRESS: ":8080"
  RINGFLEET_AUTH: jwt
  RINGFLEET_TOKEN_PUBLIC_KEYS_FILE: /run/secrets/tokens.pem
  RINGFLEET_ORIGINS: ${ORIGINS:-http://localhost:3000}

  RINGFLEET_API_ADDRESS: ":9190"
  RINGFLEET_API_TOKENS_FILE: /run/secrets/api-tokens
  RINGFLEET_ADMIN_ADDRESS: ":9090"
  RINGFLEET_ADMIN_TOKENS_FILE: /run/secrets/admin-tokens

  RINGFLEET_JOIN: node-1:7946,node-2:7946,node-3:7946
  RINGFLEET_GOSSIP_ADDRESS: 0.0.0.0:7946
  RINGFLEET_GOSSIP_KEYS_FILE: /run/secrets/gossip-keys
  RINGFLEET_PEER_ADDRESS: ":7947"
  RINGFLEET_PEER_TLS_CERT_FILE: /run/secrets/node.pem
  RINGFLEET_PEER_TLS_KEY_FILE: /run/secrets/node-key.pem
  RINGFLEET_PEER_TLS_CA_FILE: /run/secrets/ca.pem

  RINGFLEET_STORE: postgres://ringfleet@postgres:5432/ringfleet?sslmode=disable
  PGPASSFILE: /run/secrets/pgpass
  RINGFLEET_SPOOL_DIR: /var/lib/ringfleet # records wait here while the store fails
  RINGFLEET_DEPLOYMENT_ID: ${RINGFLEET_DEPLOYMENT_ID:?run ./make-secrets, which writes it to .env}

x-node: &node
  image: ringfleet
  pull_policy: never # node-1 builds the image
  restart: unless-stopped
  stop_grace_period: 10m15s # longer than the node's shutdown-timeout
  read_only: true
  cap_drop: [ALL]
  secrets: [tokens.pem, api-tokens, admin-tokens, gossip-keys, node.pem, node-key.pem, ca.pem, pgpass]
  depends_on:
    postgres: {condition: service_healthy}

services:
  node-1:
    <<: *node
    build: ../..
    environment: {<<: *settings, RINGFLEET_NAME: node-1}
    volumes: ["spool-1:/var/lib/ringfleet"]
    ports: ["127.0.0.1:9090:9090"] # the operator's page, which shows all nodes
  node-2:
    <<: *node
    environment: {<<: *settings, RINGFLEET_NAME: node-2}
    volumes: ["spool-2:/var/lib/ringfleet"]
  node-3:
    <<: *node
    environment: {<<: *settings, RINGFLEET_NAME: node-3}
    volumes: ["spool-3:/var/lib/ringfleet"]

  balancer:
    image: haproxy:3.2
    restart: unless-stopped
    ports: ["127.0.0.1:8080:8080", "127.0.0.1:9190:9190"]
    volumes: ["./haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro"]

  postgres:
    image: postgres:17
    restart: unless-stopped
    environment:
      POSTGRES_USER: ringfleet
      POSTGRES_DB: ringfleet
      POSTGRES_PASSWORD_FILE: /run/secrets/postgres-password
    secrets: [postgres-password]
    volumes: ["database:/var/lib/postgresql/data"]
    healthcheck:
      # This asks over TCP, because the temporary server of the first start listens only on a Unix socket.
      test: [CMD, pg_isready, --host, 127.0.0.1, --username, ringfleet]
      interval: 2s
      retries: 30

volumes:
  database:
  spool-1:
  spool-2:
  spool-3:

secrets:
  tokens.pem: {file: secrets/tokens.pem}
  api-tokens: {file: secrets/api-tokens}
  admin-tokens: {file: secrets/admin-tokens}
  gossip-keys: {file: secrets/gossip-keys}
  node.pem: {file: secrets/node.pem}
  node-key.pem: {file: secrets/node-key.pem}
  ca.pem: {file: secrets/ca.pem}
  pgpass: {file: secrets/pgpass}
  postgres-password: {file: secrets/postgres-password}
