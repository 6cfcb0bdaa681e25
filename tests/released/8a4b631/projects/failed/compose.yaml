services:
  lender: {image: "demo:1", init: true, command: sleep 100000, volumes: [/lent]}
  borrower: {image: "demo:1", init: true, command: sleep 100000, volumes_from: ["lender:ro"]}
  crash: {image: "demo:1", command: "sh -c 'exit 3'"}
