services:
  web:
    image: demo:1
    command: serve
    ports: ["8084:80"]
    networks:
      fixed: {ipv4_address: 172.28.5.10}
  both:
    image: demo:1
    init: true
    command: sleep 100000
    networks: [fixed, default]
networks:
  fixed:
    ipam: {config: [{subnet: 172.28.5.0/24}]}
