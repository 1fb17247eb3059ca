# SPDX-License-Identifier: GPL-2.0-or-later
services:
  proxy:
    image: nginx
    restart: always
    ports: ["80:80"]
    volumes: ["./proxy.conf:/etc/nginx/nginx.conf:ro"]
    networks:
      front:
      shared: {aliases: [shop]}
    depends_on: {app: {condition: service_healthy}}
  app:
    image: nginx
    restart: always
    networks: [front, back]
    healthcheck: {test: ["CMD", "redis-cli", "-h", "sql", "ping"], interval: 20s, start_period: 60s, start_interval: 1s}
    depends_on: {db: {condition: service_healthy}}
  db:
    image: redis
    restart: always
    networks:
      back: {aliases: [sql], ipv4_address: 192.168.77.10}
    healthcheck: {test: ["CMD", "redis-cli", "ping"], interval: 20s, start_period: 60s, start_interval: 1s}
networks:
  front: {driver: heddle}
  back:
    driver: heddle
    internal: true
    ipam: {config: [{subnet: 192.168.77.0/24}]}
  shared: {external: true}
