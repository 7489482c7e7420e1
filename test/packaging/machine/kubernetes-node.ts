/** The files that make the guest a node of Kubernetes without an API server. */
import { readFileSync } from "node:fs";
import { run, type Tree } from "../../../tools/release/system.ts";
import { needKubeProgram } from "../../lib/conda.ts";
import { PAUSE, pauseImage } from "../deploy/kubelet/node/images.ts";

/** kubeadm refuses 127.0.0.1, so the guest gives its loopback device this address, too. */
export const NODE_ADDRESS = "192.0.2.1";

/** On this port the kubelet shows its pods and its metrics. */
export const KUBELET_PORT = 10255;

const CONTAINERD = `version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "${PAUSE}"
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
runtime_type = "io.containerd.runc.v2"
options = { SystemdCgroup = true }
`;

const KUBELET = `apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
staticPodPath: /etc/kubernetes/manifests
cgroupDriver: systemd
enableServer: false
address: 127.0.0.1
readOnlyPort: ${KUBELET_PORT}
authentication: { webhook: { enabled: false } }
authorization: { mode: AlwaysAllow }
`;

/** Without a version, kubeadm would look one up. Keys of RSA take long to make in the guest. */
const kubeadmConfig = (version: string): string => `apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: { advertiseAddress: ${NODE_ADDRESS} }
patches: { directory: /etc/kubernetes/patches }
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: ${version}
encryptionAlgorithm: ECDSA-P256
`;

export function nodeFiles(): Tree {
  const kubeadm = needKubeProgram("kubeadm");
  return {
    "usr/local/bin/kubeadm": { program: readFileSync(kubeadm) },
    "usr/local/bin/kubelet": { program: readFileSync(needKubeProgram("kubelet")) },
    "etc/containerd/config.toml": CONTAINERD,
    "root/kubelet.yaml": KUBELET,
    "root/kubeadm.yaml": kubeadmConfig(run([kubeadm, "version", "--output=short"]).trim()),
    "root/pause.tar": readFileSync(pauseImage()),
  };
}
