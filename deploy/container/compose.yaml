# Five centres on one machine, to learn with: README.md makes a network of them.
name: dengbei

x-node: &node
  image: dengbei
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: [no-new-privileges]
  restart: on-failure
  stop_grace_period: 1m

services:
  province:
    <<: *node
    volumes: ["province:/var/lib/dengbei", "./centres/330000.yaml:/etc/dengbei/node.yaml:ro"]
    networks: {centres: {ipv4_address: 192.0.2.10}}
    ports: ["127.0.0.1:7443:7443"]
  hangzhou:
    <<: *node
    volumes: ["hangzhou:/var/lib/dengbei", "./centres/330100.yaml:/etc/dengbei/node.yaml:ro"]
    networks: {centres: {ipv4_address: 192.0.2.11}}
    ports: ["127.0.0.1:7444:7443"]
  ningbo:
    <<: *node
    volumes: ["ningbo:/var/lib/dengbei", "./centres/330200.yaml:/etc/dengbei/node.yaml:ro"]
    networks: {centres: {ipv4_address: 192.0.2.12}}
    ports: ["127.0.0.1:7445:7443"]
  wenzhou:
    <<: *node
    volumes: ["wenzhou:/var/lib/dengbei", "./centres/330300.yaml:/etc/dengbei/node.yaml:ro"]
    networks: {centres: {ipv4_address: 192.0.2.13}}
    ports: ["127.0.0.1:7446:7443"]
  shangcheng:
    <<: *node
    volumes: ["shangcheng:/var/lib/dengbei", "./centres/330102.yaml:/etc/dengbei/node.yaml:ro"]
    networks: {centres: {ipv4_address: 192.0.2.14}}
    ports: ["127.0.0.1:7447:7443"]

volumes:
  province:
  hangzhou:
  ningbo:
  wenzhou:
  shangcheng:

networks:
  centres:
    ipam: {config: [{subnet: 192.0.2.0/24}]}
