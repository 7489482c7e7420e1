apiVersion: v2
name: quord
description: A cluster of quord, a key-value store that is compatible with etcd
type: application
version: 0.9.1
appVersion: 0.9.1
kubeVersion: ">=1.25.0-0"
