apiVersion: v2
name: quord
description: A cluster of quord, a key-value store that is compatible with etcd
type: application
version: 2.0.0
appVersion: 2.0.0
kubeVersion: ">=1.25.0-0"
