services:
  nowhere:
    image: demo:1
    command: sleep 100000
    deploy: {placement: {constraints: [node.labels.disk == tape]}}
