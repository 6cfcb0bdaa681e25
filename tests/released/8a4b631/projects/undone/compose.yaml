services:
  web:
    image: demo:1
    command: ${COMMAND:-serve}
    expose: ["80"]
