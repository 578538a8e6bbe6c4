apiVersion: v2
name: rdb
description: The operator of r_db, a distributed in-memory key-value database that lives on Kubernetes
type: application
version: 0.2.0
appVersion: 0.2.0
kubeVersion: ">=1.33.0-0"
keywords: [database, key-value, in-memory, redis, operator]
annotations:
  artifacthub.io/license: Apache-2.0
