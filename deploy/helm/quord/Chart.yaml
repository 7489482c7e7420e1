apiVersion: v2
name: quord
description: A cluster of quord, a key-value store that is compatible with etcd
type: application
version: 1.4.0
appVersion: 1.4.0
kubeVersion: ">=1.25.0-0"
