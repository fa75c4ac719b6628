# Three nodes, and an optional fourth that joins them. See docs/containers.md.
x-seeds: &seeds node1:9003:40010:55560,node2:9003:40010:55560,node3:9003:40010:55560
x-node: &node
  build: .
  image: ringtide
  # Restarts the node after a crash or a reboot.
  restart: unless-stopped

services:
  node1:
    <<: *node
    command: [start, --cluster_rpc_ip, node1, --seed_nodes, *seeds]
    ports: ["127.0.0.1:55560:55560"]
    volumes: ["data1:/ringtide/data"]
  node2:
    <<: *node
    command: [start, --cluster_rpc_ip, node2, --seed_nodes, *seeds]
    ports: ["127.0.0.1:55561:55560"]
    volumes: ["data2:/ringtide/data"]
  node3:
    <<: *node
    command: [start, --cluster_rpc_ip, node3, --seed_nodes, *seeds]
    ports: ["127.0.0.1:55562:55560"]
    volumes: ["data3:/ringtide/data"]
  node4:
    <<: *node
    profiles: [add]
    command: [add, --cluster_rpc_ip, node4, --seed_nodes, *seeds]
    ports: ["127.0.0.1:55563:55560"]
    volumes: ["data4:/ringtide/data"]

volumes:
  data1:
  data2:
  data3:
  data4:
