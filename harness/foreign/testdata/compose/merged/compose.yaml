name: merged

include:
  - path: store/store.yaml

services:
  web:
    extends: { file: store/base.yaml, service: base }
    command: "serve --password #1 --port 80"
    environment: [PORT=80, MODE, LEVEL=info]
    env_file: web.env
    ports: ["8080:80"]
    depends_on:
      db: { condition: service_healthy }
    healthcheck: { test: [CMD, ping], interval: 1m30s, timeout: 2s }
    volumes: ["./web.env:/etc/web", "logs:/logs"]
    secrets: [key, { source: key, target: other }]
    configs: [{ source: greeting, target: /etc/greeting }]
    user: app
  worker:
    extends: web
    command: [work]
    deploy: { replicas: 2 }
    ports: !reset []

volumes:
  logs:

secrets:
  key: { file: ./web.env }

configs:
  greeting: { content: "hello from ${COMPOSE_PROJECT_NAME}" }
