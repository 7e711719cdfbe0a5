# Three members on one Docker host, for tests and development: docker compose -f compose.yaml up
# Clients connect to 127.0.0.1:2181, 2182 or 2183. A member knows by its host name which server line is its own.
x-member: &member
  image: quorate:0.1.0
  restart: unless-stopped
  environment:
    QUORATE_SERVER_1: "quorate1:2888:3888"
    QUORATE_SERVER_2: "quorate2:2888:3888"
    QUORATE_SERVER_3: "quorate3:2888:3888"
    # With this port in the server lines, Curator would replace its servers by names that only the containers know.
    QUORATE_CLIENT_PORT: "2181"
    # Only these three containers are in the network of this file.
    QUORATE_PEER_INSECURE: "true"

services:
  quorate1:
    <<: *member
    hostname: quorate1
    ports: ["127.0.0.1:2181:2181"]
    volumes: ["data1:/data"]
  quorate2:
    <<: *member
    hostname: quorate2
    ports: ["127.0.0.1:2182:2181"]
    volumes: ["data2:/data"]
  quorate3:
    <<: *member
    hostname: quorate3
    ports: ["127.0.0.1:2183:2181"]
    volumes: ["data3:/data"]

volumes:
  data1:
  data2:
  data3:
