# Keys that are Keelson's alone: Compose knows nothing of them.
services:
  leader:
    image: busybox
    x-exclusive: "true"
    x-ephemeral: true
    x-priority: 60
