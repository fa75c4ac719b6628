# Three nodes, an optional fourth that joins them, and an optional gateway for PostgreSQL clients. See docs/containers.md.
x-seeds: &seeds node1:9003:40010:55560,node2:9003:40010:55560,node3:9003:40010:55560
# A node sees even the host as another machine, which needs a password for HTTP and MQTT. These nodes do without,
# because their ports are published on 127.0.0.1 only. Give root a password before you publish one on another address.
x-needs-password: &needs-password "false"
x-node: &node
  build: .
  image: ringtide
  # Restarts the node after a crash or a reboot.
  restart: unless-stopped

# The published ports are for clients, HTTP with the web console, InfluxDB clients and MQTT. The last two avoid 8086
# and 1883, which InfluxDB or a broker may be using on the host.
services:
  node1:
    <<: *node
    command: [start, --cluster_rpc_ip, node1, --seed_nodes, *seeds, --http_needs_password, *needs-password]
    ports: ["127.0.0.1:55560:55560", "127.0.0.1:18080:18080", "127.0.0.1:18086:8086", "127.0.0.1:11883:1883"]
    volumes: ["data1:/ringtide/data"]
  node2:
    <<: *node
    command: [start, --cluster_rpc_ip, node2, --seed_nodes, *seeds, --http_needs_password, *needs-password]
    ports: ["127.0.0.1:55561:55560", "127.0.0.1:18081:18080", "127.0.0.1:18087:8086", "127.0.0.1:11884:1883"]
    volumes: ["data2:/ringtide/data"]
  node3:
    <<: *node
    command: [start, --cluster_rpc_ip, node3, --seed_nodes, *seeds, --http_needs_password, *needs-password]
    ports: ["127.0.0.1:55562:55560", "127.0.0.1:18082:18080", "127.0.0.1:18088:8086", "127.0.0.1:11885:1883"]
    volumes: ["data3:/ringtide/data"]
  node4:
    <<: *node
    profiles: [add]
    command: [add, --cluster_rpc_ip, node4, --seed_nodes, *seeds, --http_needs_password, *needs-password]
    ports: ["127.0.0.1:55563:55560", "127.0.0.1:18083:18080", "127.0.0.1:18089:8086", "127.0.0.1:11886:1883"]
    volumes: ["data4:/ringtide/data"]
  tables:
    <<: *node
    profiles: [tables]
    command:
      [tables, -h, "node1,node2,node3", --listen, "0.0.0.0:15432", --files, /files, --needs-password, *needs-password]
    ports: ["127.0.0.1:15432:15432"]
    volumes: ["./files:/files:ro"]
    # The image's health check is that of a node.
    healthcheck: { disable: true }

volumes:
  data1:
  data2:
  data3:
  data4:
