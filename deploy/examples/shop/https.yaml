# Publishes the shop under a name: DOMAIN=shop.example.com kvctl up -f compose.yaml -f https.yaml
services:
  web:
    x-ports: ["${DOMAIN:?set it to a name that points to the hosts}:8000/https"]
