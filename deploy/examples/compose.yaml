# Three members of a store on one machine, from the image of `./dev image` (docker load). tests/lab/checks/own_image.py runs it.
x-member: &member
  image: keelson:latest
  restart: unless-stopped
  environment: &environment
    ETCD_INITIAL_CLUSTER: m1=http://m1:2380,m2=http://m2:2380,m3=http://m3:2380
    ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380

services:
  m1:
    <<: *member
    environment:
      <<: *environment
      ETCD_NAME: m1
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://m1:2380
      ETCD_ADVERTISE_CLIENT_URLS: http://m1:2379
    ports: ["127.0.0.1:2379:2379"]
    volumes: ["m1:/var/lib/keelson"]
  m2:
    <<: *member
    environment:
      <<: *environment
      ETCD_NAME: m2
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://m2:2380
      ETCD_ADVERTISE_CLIENT_URLS: http://m2:2379
    volumes: ["m2:/var/lib/keelson"]
  m3:
    <<: *member
    environment:
      <<: *environment
      ETCD_NAME: m3
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://m3:2380
      ETCD_ADVERTISE_CLIENT_URLS: http://m3:2379
    volumes: ["m3:/var/lib/keelson"]

volumes:
  m1:
  m2:
  m3:
