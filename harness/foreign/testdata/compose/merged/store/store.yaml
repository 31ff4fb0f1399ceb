services:
  db:
    image: postgres:${VERSION}
    environment: [PASSWORD]
    volumes: ["./store.yaml:/etc/store", "data:/data"]

volumes:
  data:
