# Runs all nodes of raft-election on one machine, for testing: docker compose up --build
# To find the leader: curl http://127.0.0.1:8001/status
name: raft-election

x-node: &node
  # No `image`: Compose builds services concurrently, and builds that share a tag can fail.
  build: .
  restart: unless-stopped
  working_dir: /etc/raft-election
  # Keep this at least 5 s above the setting `handover` (5 s by default), or a leader is killed while it hands over.
  stop_grace_period: 10s
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

services:
  node1:
    <<: *node
    environment: {ONELEADER_NODE: "node1"}
    ports: ["127.0.0.1:8001:8000"]
    volumes:
      - ./compose.node.toml:/etc/raft-election/node.toml:ro
      - node1:/var/lib/raft-election
  node2:
    <<: *node
    environment: {ONELEADER_NODE: "node2"}
    ports: ["127.0.0.1:8002:8000"]
    volumes:
      - ./compose.node.toml:/etc/raft-election/node.toml:ro
      - node2:/var/lib/raft-election
  node3:
    <<: *node
    environment: {ONELEADER_NODE: "node3"}
    ports: ["127.0.0.1:8003:8000"]
    volumes:
      - ./compose.node.toml:/etc/raft-election/node.toml:ro
      - node3:/var/lib/raft-election

volumes:
  node1: {}
  node2: {}
  node3: {}
