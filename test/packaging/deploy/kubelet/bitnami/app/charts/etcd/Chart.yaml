apiVersion: v2
name: etcd
description: Plain etcd with the names, labels, paths, user and variables of Bitnami's chart.
version: 1.0.0
