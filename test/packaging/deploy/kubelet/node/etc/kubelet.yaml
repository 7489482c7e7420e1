apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: { x509: { clientCAFile: /opt/pki/ca.crt }, webhook: { enabled: false } }
authorization: { mode: AlwaysAllow }
clusterDNS: [192.0.2.1]
clusterDomain: cluster.local
resolvConf: ""
volumePluginDir: /var/lib/plugins
# By default, a changed ConfigMap or secret takes a minute to reach a pod.
syncFrequency: 10s

# The kubelet has no rights on the machine, and does not manage its memory or its disk.
featureGates: { KubeletInUserNamespace: true }
protectKernelDefaults: true
failCgroupV1: false
failSwapOn: false
cgroupsPerQOS: false
enforceNodeAllocatable: []
oomScoreAdj: 0
makeIPTablesUtilChains: false
localStorageCapacityIsolation: false
evictionHard: { nodefs.available: 1% }
imageGCHighThresholdPercent: 100
