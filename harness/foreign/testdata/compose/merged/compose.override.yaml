services:
  web:
    environment: { LEVEL: debug }
    ports: ["9000"]
    depends_on: [db]
    healthcheck: { test: [CMD, pong] }
    volumes: ["./store:/etc/web:ro"]
    user: !reset null
  worker:
    volumes: !override ["/scratch"]
