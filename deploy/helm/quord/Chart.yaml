apiVersion: v2
name: quord
description: A cluster of quord, a key-value store that is compatible with etcd
type: application
version: 1.2.1
appVersion: 1.2.1
kubeVersion: ">=1.25.0-0"
