# Three nodes behind HAProxy (docs/guides/containers.md).
#
#   docker build -t coterie .
#   COTERIE_PASSWORD=... docker compose up --wait
name: coterie

x-password: &password ${COTERIE_PASSWORD:?choose a password of at least 8 characters}

x-node: &node
  image: coterie
  pull_policy: never
  command: [--config, /etc/coterie/cluster.toml]
  environment:
    COTERIE__CLUSTER__INITIAL_MEMBERS: node1:7402,node2:7402,node3:7402
    # The nodes use no TLS, so they trust the network `nodes`. Clients must still log in.
    COTERIE__LISTEN__INSECURE: "true"
    COTERIE__FIRST_START__ADMIN_PASSWORD: *password
    COTERIE__FIRST_START__REDIS_PASSWORD: *password
    COTERIE__FIRST_START__ACCESS_KEY: coterie
    COTERIE__FIRST_START__SECRET_KEY: *password
    COTERIE__FIRST_START__S3_BUCKETS: files
    # The log-in for `docker compose exec node1 cluster-admin status`.
    COTERIE_USER: root
    COTERIE_PASSWORD: *password
  networks: [nodes]
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  restart: unless-stopped
  stop_grace_period: 1m

services:
  node1:
    <<: *node
    hostname: node1
    volumes: ["node1:/data"]
    ports: ["127.0.0.1:7403:7403"]
  node2:
    <<: *node
    hostname: node2
    volumes: ["node2:/data"]
  node3:
    <<: *node
    hostname: node3
    volumes: ["node3:/data"]

  # Your own services reach it in the default network, at the same ports of the host `balancer`.
  balancer:
    image: haproxy:2.6
    command: [haproxy, -db, -f, /usr/local/etc/haproxy/haproxy.cfg]
    environment: {NODE1: node1, NODE2: node2, NODE3: node3, LISTEN: 0.0.0.0, FOLLOW_DNS: "1"}
    volumes: ["./configs/haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro,z"]
    ports: ["127.0.0.1:6379:6379", "127.0.0.1:9000:9000", "127.0.0.1:8098:8098"]
    networks: [default, nodes]
    healthcheck:
      # Healthy means that a node answers through the balancer.
      test:
        - CMD
        - bash
        - -c
        - exec 3<> /dev/tcp/127.0.0.1/6379 && echo SENTINEL CKQUORUM coterie >&3 && grep -q ^+OK <&3
      interval: 5s
      timeout: 3s
      start_period: 5m
    read_only: true
    cap_drop: [ALL]
    restart: unless-stopped
    stop_signal: SIGTERM

networks:
  nodes:

volumes:
  node1:
  node2:
  node3:
