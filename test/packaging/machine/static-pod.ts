/** kubeadm's static pod under a kubelet and containerd, by the commands of docs/guides/moving.md. */
import assert from "node:assert/strict";
import { QUORD_VERSION } from "../../../src/common/command-line/version.ts";
import { guideCommands } from "../../lib/manual/commands.ts";
import type { Guest, Part } from "./guest.ts";
import { KUBELET_PORT, NODE_ADDRESS } from "./kubernetes-node.ts";
import { IMAGE } from "./release.ts";

const GUIDE = guideCommands("docs/guides/moving.md")("Under kubeadm", ["load", "patch"]);

const CTR = "ctr --namespace k8s.io";
const MANIFEST = "/etc/kubernetes/manifests/etcd.yaml";
const PKI = "/etc/kubernetes/pki/etcd";

/** The fields of Kubernetes' ContainerStatus that the steps read. */
interface ContainerStatus {
  readonly containerID: string;
  readonly lastState: { readonly terminated?: { readonly exitCode: number } };
}

/** Waits until the container has passed the probes of start and readiness. */
async function ready(guest: Guest, restarts: number): Promise<ContainerStatus> {
  const wanted = `"ready":true,"restartCount":${restarts},`;
  const pods = await guest.until(`curl -fsS 127.0.0.1:${KUBELET_PORT}/pods | grep '${wanted}'`);
  return JSON.parse(pods).items[0].status.containerStatuses[0];
}

const idOf = ({ containerID }: ContainerStatus): string => containerID.replace("containerd://", "");

/** The command that runs etcdctl in the container, as `kubectl exec` would. */
function etcdctlIn(container: ContainerStatus): string {
  const tls = `--cacert ${PKI}/ca.crt --cert ${PKI}/healthcheck-client.crt --key ${PKI}/healthcheck-client.key`;
  return `${CTR} tasks exec --exec-id etcdctl ${idOf(container)} etcdctl ${tls} --endpoints https://127.0.0.1:2379`;
}

export const STATIC_POD: Part = {
  async "containerd loads the image, and kubeadm takes the guide's patch"(guest) {
    await guest.sh(`systemctl start containerd; ${CTR} images import pause.tar
      VERSION=${QUORD_VERSION}\n${GUIDE.load}\n${GUIDE.patch}`);
    await guest.sh(`ip address replace ${NODE_ADDRESS} dev lo
      for name in ca server peer healthcheck-client; do
        kubeadm init phase certs etcd-$name --config kubeadm.yaml
      done
      kubeadm init phase etcd local --config kubeadm.yaml`);
    // With any other image, the kubelet would try to pull it.
    assert.equal(await guest.sh(`grep -o 'image: .*' ${MANIFEST}`), `image: ${IMAGE}`);
    await guest.sh(`${CTR} images list --quiet | grep -x docker.io/library/${IMAGE}`);
  },

  async "the pod becomes ready, and serves with kubeadm's certificates"(guest) {
    const flags = `--config /root/kubelet.yaml --node-ip ${NODE_ADDRESS}`;
    await guest.sh(`systemd-run --unit kubelet kubelet ${flags}`);
    assert.equal(await guest.sh(`${etcdctlIn(await ready(guest, 0))} put key value`), "OK");
    const probes = `127.0.0.1:${KUBELET_PORT}/metrics/probes`;
    await guest.until(`curl -fsS ${probes} | grep 'probe_type="Liveness",result="successful"'`);
  },

  async "the kubelet restarts a killed member, which has its data"(guest) {
    await guest.sh(`${CTR} tasks kill --signal KILL ${idOf(await ready(guest, 0))}`);
    const container = await ready(guest, 1);
    assert.equal(container.lastState.terminated?.exitCode, 137);
    assert.equal(await guest.sh(`${etcdctlIn(container)} get key`), "key\nvalue");
  },

  async "without its manifest, the member stops in good order"(guest) {
    // The kubelet deletes the log with the pod.
    await guest.sh(`ln /var/log/pods/*/etcd/1.log pod.log; rm ${MANIFEST}`);
    await guest.until("grep 'closed etcd server' pod.log");
  },
};
