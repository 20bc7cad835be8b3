apiVersion: v2
name: coterie
description: A replicated store for Redis and S3 clients, whose nodes are all equal
type: application
version: 0.5.0
appVersion: 0.5.0
kubeVersion: ">=1.27.0-0"
