# The first process of the node, as an unprivileged root. node.ts makes its namespaces, and passes
# its folder and $GATES. The node ends when the standard input closes.
set -eu
mount --bind "$1" /opt
cd /opt
export HOME=/opt PATH=/opt/bin:/usr/sbin:/usr/bin:/sbin:/bin KUBECONFIG=/opt/conf/super-admin.conf
# Fewer collections save Go's programs much of their CPU time.
export GOGC=400
ADDRESS=192.0.2.1 SERVICES=198.51.100.0/24

# Lays a file with the text $2 over the file $1.
cover() { local file; file=$(mktemp -p /run); echo "$2" > "$file"; mount --bind "$file" "$1"; }
start() { "$@" > "log/$1.log" 2>&1 & }

mkdir log volumes
mount --make-rshared /
mount --bind log /var/log
# containerd's overlays cannot lie on another overlay, which /tmp is in a container.
for folder in /run /var/lib /tmp; do mount -t tmpfs tmpfs $folder; done
hostname node
cover /etc/hosts "127.0.0.1 localhost node"
cover /etc/resolv.conf "nameserver $ADDRESS"
# The kubelet insists on these settings of the whole machine, and on its log. It gets files instead.
for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
  kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
  cover "/proc/sys/${setting%=*}" "${setting#*=}"
done
mount --bind /dev/null /dev/kmsg

ip link set lo up
# Without an address of its own, a bridge takes that of a pod, and changes it when the pod goes.
ip link add pods address 02:00:00:00:00:01 up type bridge
ip address add $ADDRESS/24 dev pods
ip route add $SERVICES dev pods
echo 1 > /proc/sys/net/ipv4/ip_forward

start containerd --config etc/containerd.toml
start quord --data-dir /var/lib/store
# Without a version, kubeadm would look one up.
echo "kubernetesVersion: $(kubeadm version --output short)" >> etc/kubeadm.yaml
kubeadm init phase certs all --config etc/kubeadm.yaml
kubeadm init phase kubeconfig all --config etc/kubeadm.yaml --kubeconfig-dir conf

# On a busy machine, the server ends if one of its first writes times out. It starts again.
until kubectl get service kubernetes && kubectl get --raw /readyz; do
  [ -d "/proc/${server:-none}" ] || start kube-apiserver --advertise-address $ADDRESS \
    --etcd-servers http://127.0.0.1:2379 --service-cluster-ip-range $SERVICES \
    --authorization-mode Node,RBAC --client-ca-file pki/ca.crt --feature-gates "$GATES" \
    --tls-cert-file pki/apiserver.crt --tls-private-key-file pki/apiserver.key \
    --kubelet-client-certificate pki/apiserver-kubelet-client.crt \
    --kubelet-client-key pki/apiserver-kubelet-client.key \
    --kubelet-preferred-address-types InternalIP \
    --service-account-issuer https://kubernetes.default.svc \
    --service-account-key-file pki/sa.pub --service-account-signing-key-file pki/sa.key
  server=$!
  # This pauses, and ends the node if the input has closed.
  read -rt 2 || [ $? -gt 128 ]
done

alone=(--kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0)
start kube-controller-manager "${alone[@]}" --root-ca-file pki/ca.crt --feature-gates "$GATES"
start kube-scheduler "${alone[@]}"
start kubelet --config etc/kubelet.yaml --kubeconfig conf/kubelet.conf --node-ip $ADDRESS
# The zeros leave settings of the whole machine alone. With masquerading, answers between pods
# pass the node's rules even if the kernel does not filter bridges.
start kube-proxy --kubeconfig "$KUBECONFIG" --proxy-mode nftables --masquerade-all \
  --oom-score-adj 0 --conntrack-max-per-core 0 \
  --conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0
start coredns -conf etc/Corefile
kubectl create --filename etc/storage-class.yaml
kubectl wait node/node --for create --timeout 5m
kubectl wait node/node --for condition=Ready --timeout 5m
touch ready
read -r
