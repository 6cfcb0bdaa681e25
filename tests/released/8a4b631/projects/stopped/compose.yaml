services:
  idle: {image: "demo:1", init: true, command: sleep 100000}
  busy: {image: "demo:1", init: true, command: sleep 100000}
