# Three nodes, published on this machine's loopback address. See docs/operations/production.md.
name: cluster

x-node: &node
  build: .
  restart: unless-stopped
  stop_grace_period: 11m
  secrets: [cluster-secret]
  environment:
    # A node that is to stop serves until the others can do without it, but at most this long.
    CLUSTER_STOP_WAIT: 10m
    # For `docker compose exec node-1 cluster status`.
    CLUSTER_SECRET: ${CLUSTER_SECRET:?put 32 random characters into .env, as docs/operations/production.md shows}
    # The password of the clients, as cluster.resp.password. Without one here or stored in the cluster, the nodes refuse to start.
    CLUSTER_CLIENT_PASSWORD:
  configs:
    - source: cluster
      target: /etc/cluster/cluster.conf

services:
  node-1:
    <<: *node
    hostname: node-1
    command: >-
      start --config /etc/cluster/cluster.conf ${CLUSTER_OPTIONS:-}
      -D cluster.node-name=node-1 -D akka.remote.dot-netty.tcp.hostname=node-1 -D cluster.resp.announce-port=7379
    ports: ["127.0.0.1:7379:7379", "127.0.0.1:8379:8379"]
    volumes: ["node-1:/var/lib/cluster"]

  node-2:
    <<: *node
    hostname: node-2
    command: >-
      start --config /etc/cluster/cluster.conf ${CLUSTER_OPTIONS:-}
      -D cluster.node-name=node-2 -D akka.remote.dot-netty.tcp.hostname=node-2 -D cluster.resp.announce-port=7380
    ports: ["127.0.0.1:7380:7379", "127.0.0.1:8380:8379"]
    volumes: ["node-2:/var/lib/cluster"]

  node-3:
    <<: *node
    hostname: node-3
    command: >-
      start --config /etc/cluster/cluster.conf ${CLUSTER_OPTIONS:-}
      -D cluster.node-name=node-3 -D akka.remote.dot-netty.tcp.hostname=node-3 -D cluster.resp.announce-port=7381
    ports: ["127.0.0.1:7381:7379", "127.0.0.1:8381:8379"]
    volumes: ["node-3:/var/lib/cluster"]

configs:
  cluster:
    file: deploy/compose.conf

secrets:
  cluster-secret:
    environment: CLUSTER_SECRET

volumes:
  node-1:
  node-2:
  node-3:
