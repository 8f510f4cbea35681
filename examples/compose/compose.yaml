name: shop

x-service: &service
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: [no-new-privileges]
  restart: unless-stopped
  stop_grace_period: 50s

x-environment: &environment
  HEADRACE_NODE: tcp://store:7420
  HEADRACE_CREDENTIAL: /keys/credential

services:
  store:
    <<: *service
    image: localhost/headrace
    command: node --name store --data /data/store --lan --no-beacon --http 9420
    environment: *environment
    volumes: [data:/data, store-keys:/keys:ro]

  # The role of its credential makes each worker a leaf.
  worker:
    <<: *service
    build: {context: ., dockerfile: Containerfile}
    command: worker shop:app --processes 1 --http 9420 --wait unlimited
    environment: *environment
    volumes: [worker-keys:/keys:ro]
    depends_on: [store]

  # The console and the gateway serve HTTP without TLS, so their ports are published only on loopback.
  console:
    <<: *service
    image: localhost/headrace
    command: console --http *:7480 --insecure-http --token-file /data/token
    environment:
      <<: *environment
      HEALTH_URL: http://127.0.0.1:7480/
    volumes: [console-data:/data, console-keys:/keys:ro]
    ports: ["127.0.0.1:7480:7480"]
    depends_on: [store]

  gateway:
    <<: *service
    image: localhost/headrace
    command: gateway --http *:8420 --insecure --tokens /keys/gateway/tokens.toml
    environment:
      HEADRACE_NODE: tcp://store:7420
      HEALTH_URL: http://127.0.0.1:8420/healthz
    volumes: [gateway-keys:/keys/gateway:ro] # tokens.toml has the full path of the credential.
    ports: ["127.0.0.1:8420:8420"]
    depends_on: [store]

  # Only this container sees the authority. It runs as root, because new volumes belong to root.
  keys:
    profiles: [setup]
    image: localhost/headrace
    user: root
    network_mode: none
    working_dir: /keys
    entrypoint: [sh, -c, "sh /issue-keys.sh && chown -R headrace: store worker console gateway"]
    volumes:
      - ./issue-keys.sh:/issue-keys.sh:ro,z
      - authority:/keys/authority
      - store-keys:/keys/store
      - worker-keys:/keys/worker
      - console-keys:/keys/console
      - gateway-keys:/keys/gateway

volumes:
  data:
  console-data:
  authority:
  store-keys:
  worker-keys:
  console-keys:
  gateway-keys:
