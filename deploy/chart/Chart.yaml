apiVersion: v2
name: cluster
description: A sharded, replicated, durable store that speaks the Redis protocol
type: application
version: 0.7.0-preview
appVersion: 0.7.0-preview
kubeVersion: ">=1.29.0-0"
keywords: [redis, database, replication]
annotations:
  licenses: Apache-2.0
