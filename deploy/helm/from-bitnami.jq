# Makes the values with which quord's chart adopts the members of Bitnami's etcd chart, or fails
# with all reasons against the move. docs/guides/bitnami.md has the command.
#
# The input is the list of the StatefulSet and the clients' Service. $etcd is the output of
# `etcd --version` in a pod.

# The variables that quord's chart replaces with flags, or that only Bitnami's scripts read.
def isReplaced: test("^ETCD_(
  NAME | DATA_DIR | LISTEN_.* | ADVERTISE_.* | INITIAL_(CLUSTER|ADVERTISE).* | QUOTA_BACKEND_BYTES |
  AUTO_COMPACTION_RETENTION | ON_K8S | CLUSTER_DOMAIN | ROOT_PASSWORD.* | DISASTER_RECOVERY |
  START_FROM_SNAPSHOT | INIT_SNAPSHOT.* | DISABLE_(PRESTOP|STORE_MEMBER_ID)
)$"; "x");
def isExtraVolume:
  IN(.name; "data", "empty-dir", "etcd-secrets", "snapshot-volume", "init-snapshot-volume") | not;
def named($name): .[]? | select(.name == $name);
def fileName: . // "" | split("/") | last;
def tlsFiles($prefix): .["\($prefix)_\("TRUSTED_CA", "CERT", "KEY")_FILE"];
def usualFileNames: "ca.crt", "tls.crt", "tls.key";
def withoutNulls: with_entries(select(.value != null));
def withoutKeys($pattern): . // {} | with_entries(select(.key | test($pattern) | not));
def need(condition; reason): if condition then empty else reason end;
def refuse: map("cannot move: \(.)\n") | add | halt_error(1);

INDEX(inputs.items[]; .kind) as {StatefulSet: $set, Service: $service}
| $set.spec.template as {$metadata, spec: $pod}
| $pod.containers[0] as $container
| if $container.name == "etcd" and $service then . else
    ["these are not the StatefulSet and the Service of Bitnami's chart"] | refuse
  end
| INDEX($container.env[]; .name) as $variables
| ($variables | map_values(.value)) as $env
| (($etcd | capture("etcd Version: (?<minor>3\\.[567])\\.").minor) // null) as $version
| (($env.ETCD_INITIAL_ADVERTISE_PEER_URLS | capture("\\.svc\\.(?<domain>[^:,]+):2380$").domain)
    // null) as $domain
| ([$env.ETCD_LISTEN_CLIENT_URLS, $env.ETCD_LISTEN_PEER_URLS | startswith("https")]) as $tls
| $set.spec.volumeClaimTemplates[0] as $claim
| $service.spec.ports[0] as $port
| ($pod.securityContext + $container.securityContext) as $ids
| ($variables.ETCD_ROOT_PASSWORD
  // ($pod.volumes | named("etcd-secrets") | {valueFrom: {secretKeyRef: {
    name: .projected.sources[0].secret.name, key: ($env.ETCD_ROOT_PASSWORD_FILE | fileName)
  }}}) // null) as $password

| [
  need($version; "the pods must run etcd 3.5 to 3.7"),
  need($set.status | [.observedGeneration, .replicas, .readyReplicas, .updatedReplicas]
      == [$set.metadata.generation, ($set.spec.replicas | ., ., .)];
    "not all pods are ready and up to date"),
  need($claim.metadata.name == "data" and $env.ETCD_DATA_DIR == "/bitnami/etcd/data"
      and ($env.ETCD_WAL_DIR // ($container.volumeMounts | named("data").subPath) | not);
    "the data is not in the directory data of a volume claim, and would be lost with its pod"),
  need($container.lifecycle.preStop | not;
    "a preStop hook may remove each member that stops. "
    + "Set removeMemberOnContainerTermination=false, and no lifecycleHooks"),
  need($env.ETCD_DISASTER_RECOVERY != "yes";
    "on the way back, a pod may replace its data with an old snapshot. "
    + "Copy the snapshots, and set disasterRecovery.enabled=false"),
  need($set.spec.persistentVolumeClaimRetentionPolicy.whenDeleted != "Delete";
    "the volumes belong to the StatefulSet. "
    + "Set persistentVolumeClaimRetentionPolicy.whenDeleted=Retain"),
  need($domain and $port.port == 2379 and ($env.ETCD_LISTEN_CLIENT_URLS | endswith(":2379"));
    "the ports must be 2379 and 2380"),
  need(($tls | any | not) or (($tls | all)
      and $env.ETCD_CLIENT_CERT_AUTH == "true" and $env.ETCD_PEER_CLIENT_CERT_AUTH == "true");
    "TLS must be off, or have enableAuthentication for both clients and peers"),
  need(($env.ETCD_CLIENT_CERT_AUTH | not)
      or [$env | tlsFiles("ETCD") | fileName] == [usualFileNames];
    "the files of auth.client must have the names ca.crt, tls.crt and tls.key"),
  need([
      ($container | .command[]?, .args[]?, .envFrom[]?),
      ($pod.volumes | named("configuration", "etcd-config")),
      ($env | keys[] | select(startswith("ETCD_CFG_")))
    ] == [];
    "settings in command, args, configuration, ETCD_CFG_*, extraEnvVarsCM or extraEnvVarsSecret "
    + "would be lost. Put them into extraEnvVars"),
  need($pod.containers | length == 1; "quord's chart has no sidecars"),
  need($service.spec | .clusterIP != "None"
      and (.loadBalancerIP // .loadBalancerClass // .externalIPs | not);
    "quord's Service cannot be headless, or have loadBalancerIP, loadBalancerClass or externalIPs")
]
| if . != [] then refuse else . end

| {
  fullnameOverride: $set.metadata.name,
  adopt: {serviceName: $set.spec.serviceName, selector: $set.spec.selector.matchLabels},
  replicas: $set.spec.replicas,
  clusterDomain: $domain,
  storage: {
    size: $claim.spec.resources.requests.storage,
    className: ($claim.spec.storageClassName // "")
  },
  quotaBytes: (($env.ETCD_QUOTA_BACKEND_BYTES | values | tonumber) // null),
  compactionRetention: ($env.ETCD_AUTO_COMPACTION_RETENTION // "0"),
  tls: {
    enabled: ($tls | all),
    existingSecret: (($pod.volumes | named("etcd-client-certs").secret.secretName) // "")
  },
  service: ({
    type: $service.spec.type,
    nodePort: $port.nodePort,
    loadBalancerSourceRanges: $service.spec.loadBalancerSourceRanges,
    annotations: ($service.metadata.annotations | withoutKeys("helm\\.sh/|^kubectl\\."))
  } | withoutNulls),
  # The files keep their owner, which is the image's user unless the pod names one.
  podSecurityContext: {
    runAsUser: ($ids.runAsUser // 1001),
    runAsGroup: ($ids.runAsGroup // 1001),
    fsGroup: ($ids.fsGroup // 1001),
    runAsNonRoot: ($ids.runAsUser != 0)
  },
  podLabels: ($metadata.labels | withoutKeys("^(app\\.kubernetes\\.io|helm\\.sh)/")),
  podAnnotations: ($metadata.annotations | withoutKeys("^(checksum|prometheus\\.io)/")),
  nodeSelector: $pod.nodeSelector,
  tolerations: $pod.tolerations,
  topologySpreadConstraints: $pod.topologySpreadConstraints,
  priorityClassName: $pod.priorityClassName,
  antiAffinity: (if $pod.affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution
    then "required" else null end),
  # A restore asks the peers whether they have data, and they may have an authority of their own.
  restore: (($env.ETCD_PEER_CERT_FILE | values | rtrimstr("/tls.crt")
    | select([$env | tlsFiles("ETCD_PEER")] == ["\(.)/\(usualFileNames)"])
    | {extraArgs: ["--certs=\(.)"]}) // null),
  # The first keeps the way back open. The second forbids a new cluster, which has no users.
  extraArgs: ["--max-cluster-version=\($version)", "--initial-cluster-state=existing"],
  extraEnv: [
    ($variables[] | select(.name | startswith("ETCD_") and (isReplaced | not))),
    ($password | values | {name: "ETCDCTL_USER", value: "root"}, . + {name: "ETCDCTL_PASSWORD"})
  ],
  extraVolumes: [$pod.volumes[]? | select(isExtraVolume)],
  extraVolumeMounts: [$container.volumeMounts[] | select(isExtraVolume)]
}
| withoutNulls
