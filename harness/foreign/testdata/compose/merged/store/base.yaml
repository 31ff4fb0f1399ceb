services:
  base:
    image: shop
    command: [idle]
    environment: { BASE: "1", LEVEL: warn }
    volumes: ["./base.yaml:/etc/base:ro"]
