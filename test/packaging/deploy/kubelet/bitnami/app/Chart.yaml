apiVersion: v2
name: app
description: An application that has etcd as a subchart.
version: 1.0.0
dependencies:
  - { name: etcd, version: 1.0.0, condition: etcd.enabled }
