/** The image under Docker. */
import assert from "node:assert/strict";
import { guideCommands } from "../../lib/manual/commands.ts";
import type { Guest, Part } from "./guest.ts";
import { IMAGE } from "./release.ts";

const GUIDE = guideCommands("docs/guides/install.md")("Container image", ["run"]);

const RUN = "docker run --name quord --read-only --cap-drop ALL --publish 127.0.0.1:2379:2379";
const MEMBER = `${IMAGE} etcd --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://127.0.0.1:2379`;
const REMOVE = "docker rm --force --volumes quord";

const KEYS = "127.0.0.1:2379/v1/keys";
/** Puts new keys until one is refused. Keys stay in memory, so long ones fill it soonest. */
const FILL = `curl -fsS --fail-early -X PUT -d value "${KEYS}/[1-2000]$(printf %042000d $RANDOM)" > /dev/null`;

const inspect = (template: string): string => `docker inspect --format '${template}' quord`;

async function start(guest: Guest, flags: string): Promise<void> {
  await guest.sh(`${RUN} --detach ${flags} ${MEMBER}`);
  await guest.until("curl -fsS 127.0.0.1:2379/health");
}

export const CONTAINER: Part = {
  async "the guide's container serves with a read-only root, and becomes healthy"(guest) {
    assert.match(await guest.sh(GUIDE.run), /\nOK$/);
    await guest.until(`${inspect("{{.State.Health.Status}}")} | grep -x healthy`);
  },

  async "it stops without being killed, and the next container has its data"(guest) {
    await guest.sh("docker stop quord");
    assert.equal(await guest.sh(inspect("{{.State.ExitCode}}")), "0");
    await guest.sh(REMOVE);
    await start(guest, "--volume quord:/var/lib/etcd");
    assert.equal(await guest.sh("docker exec quord etcdctl get greeting"), "greeting\nhello");
    await guest.sh(REMOVE);
  },

  async "a bind mount that only root may write is refused with the cause"(guest) {
    const run = guest.sh(`${RUN} --rm --volume /srv/data:/var/lib/etcd ${MEMBER}`);
    await assert.rejects(run, /status 1 .*cannot access data directory.*permission denied/s);
  },

  // etcd 3.4.10 refused the folders that OpenShift gives its random users: etcd-io/etcd#12158.
  async "any user serves from a bind mount that its group may write"(guest) {
    await guest.sh("chmod 770 /srv/data");
    await start(guest, "--user 1000680000:0 --volume /srv/data:/data --env ETCD_DATA_DIR=/data");
    assert.equal(await guest.sh("docker exec quord etcdctl put key value"), "OK");
    assert.equal(await guest.sh("stat -c %u /srv/data/member/snap/db"), "1000680000");
    await guest.sh(REMOVE);
  },

  async "a member at its memory limit refuses writes, and outlives its health checks"(guest) {
    // The smallest limit that the manual gives for a member.
    await start(guest, "--memory 128m --pids-limit 50");
    await guest.sh(`curl -fsS -X PUT -d value ${KEYS}/key`);
    await assert.rejects(guest.sh(FILL), /error: 429/);
    // The member is kept full until the kernel has killed a process of the container.
    await guest.until(`${FILL}; ${inspect("{{.State.OOMKilled}}")} | grep true`);
    assert.equal(await guest.until(`curl -fsS ${KEYS}/key`), "value");
    await guest.sh(REMOVE);
  },
};
