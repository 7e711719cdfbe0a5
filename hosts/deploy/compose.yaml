# Three members on one Docker host, for tests and development: docker compose -f compose.yaml up
# Clients connect to 127.0.0.1:2181, 2182 or 2183. Each member finds its own server line by host name.
# To make an application wait until the cluster is serving: depends_on: { quorate1: { condition: service_healthy } }
x-member: &member
  image: &image quorate:0.1.0
  restart: unless-stopped
  environment:
    QUORATE_SERVER_1: "quorate1:2888:3888"
    QUORATE_SERVER_2: "quorate2:2888:3888"
    QUORATE_SERVER_3: "quorate3:2888:3888"
    # If this port were in the server lines, Curator would switch to host names that resolve only inside the containers.
    QUORATE_CLIENT_PORT: "2181"
    QUORATE_PEER_SECRET_FILE: /secret/peer-secret
  # The image's default health check passes even without a leader.
  healthcheck:
    test: [CMD, /usr/bin/quorate, hook, check-serving]
    interval: 5s
    start_period: 5m
  depends_on:
    secret: { condition: service_completed_successfully }

services:
  # On first start, generates the random secret that members use to authenticate each other.
  secret:
    image: *image
    command: [hook, make-secret, /data/peer-secret]
    network_mode: none
    volumes: ["secret:/data"]
  quorate1:
    <<: *member
    hostname: quorate1
    ports: ["127.0.0.1:2181:2181"]
    volumes: ["data1:/data", "secret:/secret:ro"]
  quorate2:
    <<: *member
    hostname: quorate2
    ports: ["127.0.0.1:2182:2181"]
    volumes: ["data2:/data", "secret:/secret:ro"]
  quorate3:
    <<: *member
    hostname: quorate3
    ports: ["127.0.0.1:2183:2181"]
    volumes: ["data3:/data", "secret:/secret:ro"]

volumes:
  secret:
  data1:
  data2:
  data3:
