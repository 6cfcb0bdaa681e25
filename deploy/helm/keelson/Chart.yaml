apiVersion: v2
name: keelson
description: A replicated key-value store with the API of etcd
version: 0.1.0
kubeVersion: ">=1.25.0-0"
