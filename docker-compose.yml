# Three nodes, an optional fourth that joins them, and an optional gateway for PostgreSQL clients. See docs/containers.md.
# To a node, the host and other containers are other machines, which it refuses until root has a password. Set one with
# `docker compose exec node1 ringtide set-root-password`.
x-seeds: &seeds node1:9003:40010:55560,node2:9003:40010:55560,node3:9003:40010:55560
x-image: &image
  build: .
  image: ringtide
x-node: &node
  <<: *image
  # Restarts the node after a crash or a reboot.
  restart: unless-stopped
  depends_on:
    secret: { condition: service_completed_successfully }

# The published ports are for clients, HTTP with the web console, InfluxDB clients and MQTT. The last two avoid 8086
# and 1883, which InfluxDB or a broker may be using on the host.
services:
  # Creates the secret with which the nodes authenticate each other, unless the volume has one, and exits.
  secret:
    <<: *image
    command: [secret, --new, --out, &secret-file secret/value]
    volumes: ["secret:/ringtide/secret"]
    network_mode: none
    healthcheck: { disable: true }
  node1:
    <<: *node
    command: [start, --cluster_rpc_ip, node1, --seed_nodes, *seeds, --internal_secret_file, *secret-file]
    ports: ["127.0.0.1:55560:55560", "127.0.0.1:18080:18080", "127.0.0.1:18086:8086", "127.0.0.1:11883:1883"]
    volumes: ["data1:/ringtide/data", "secret:/ringtide/secret"]
  node2:
    <<: *node
    command: [start, --cluster_rpc_ip, node2, --seed_nodes, *seeds, --internal_secret_file, *secret-file]
    ports: ["127.0.0.1:55561:55560", "127.0.0.1:18081:18080", "127.0.0.1:18087:8086", "127.0.0.1:11884:1883"]
    volumes: ["data2:/ringtide/data", "secret:/ringtide/secret"]
  node3:
    <<: *node
    command: [start, --cluster_rpc_ip, node3, --seed_nodes, *seeds, --internal_secret_file, *secret-file]
    ports: ["127.0.0.1:55562:55560", "127.0.0.1:18082:18080", "127.0.0.1:18088:8086", "127.0.0.1:11885:1883"]
    volumes: ["data3:/ringtide/data", "secret:/ringtide/secret"]
  node4:
    <<: *node
    profiles: [add]
    command: [add, --cluster_rpc_ip, node4, --seed_nodes, *seeds, --internal_secret_file, *secret-file]
    ports: ["127.0.0.1:55563:55560", "127.0.0.1:18083:18080", "127.0.0.1:18089:8086", "127.0.0.1:11886:1883"]
    volumes: ["data4:/ringtide/data", "secret:/ringtide/secret"]
  tables:
    <<: *image
    restart: unless-stopped
    profiles: [tables]
    command: [tables, -h, "node1,node2,node3", --listen, "0.0.0.0:15432", --files, /files]
    ports: ["127.0.0.1:15432:15432"]
    volumes: ["./files:/files:ro"]
    # The image's health check is that of a node.
    healthcheck: { disable: true }

volumes:
  secret:
  data1:
  data2:
  data3:
  data4:
