/** The move from Debian's package of etcd, by the commands of docs/guides/moving.md. */
import assert from "node:assert/strict";
import { guideCommands } from "../../lib/manual/commands.ts";
import type { Guest, Part } from "./guest.ts";
import { NEED_PACKAGE } from "./release.ts";

const GUIDE = guideCommands("docs/guides/moving.md")("From Debian's package", [
  "move",
  "back",
  "purge",
]);

const PURGE = `{ ${GUIDE.purge}; } <<< y`;
const WARNING = /purging the package etcd-server deletes \/var\/lib\/etcd/;

const version = (guest: Guest): Promise<string> => guest.sh("curl -sS 127.0.0.1:2379/version");

export const MOVE: Part = {
  async "preflight and a member warn of a directory that etcd's package deletes"(guest) {
    await guest.sh(`${NEED_PACKAGE}; dpkg --install etcd-server_*.deb
      echo ETCD_NAME=edited >> /etc/default/etcd; quordctl put key/1 etcd`);
    const flags = "--data-dir /var/lib/etcd/default --max-cluster-version 3.5";
    assert.match(await guest.sh(`cd /; sudo -u etcd quord preflight ${flags}`), WARNING);
    await guest.sh(`systemctl stop etcd
      systemd-run --unit in-place --uid etcd --service-type notify quord ${flags}
      systemctl stop in-place; systemctl start etcd`);
    assert.match(await guest.sh("journalctl -u in-place"), WARNING);
    await assert.rejects(guest.sh(PURGE), /Directory not empty/);
  },

  async "quord takes over etcd's data and settings, and gives them back"(guest) {
    await guest.sh(`${GUIDE.move} && quordctl put key/2 quord`);
    assert.match(await version(guest), /"etcdserver":"3\.7.*"etcdcluster":"3\.5/);
    assert.match(await guest.sh("quordctl member list"), /started, edited,/);
    const log = await guest.sh("journalctl -u quord --invocation 0");
    assert.match(log, /ready to serve/);
    assert.doesNotMatch(log, WARNING);
    await guest.sh(`${GUIDE.back} && quordctl put key/3 etcd`);
    assert.match(await version(guest), /"etcdserver":"3\.5/);
  },

  async "after the move, an upgrade of etcd's package starts no etcd"(guest) {
    await guest.sh(GUIDE.move);
    await guest.sh("systemctl stop quord; dpkg --install etcd-server_*.deb; systemctl start quord");
    assert.equal(await guest.sh("systemctl show etcd -P ActiveState"), "inactive");
  },

  async "the member keeps all keys through the purge of etcd"(guest) {
    assert.match(await guest.sh(PURGE), /Purging configuration files for etcd-server/);
    await guest.sh("sed -i /MAX_CLUSTER_VERSION/d /etc/default/quord; systemctl restart quord");
    const values = await guest.sh("quordctl get --prefix key/ --print-value-only");
    assert.equal(values, "etcd\nquord\netcd");
    await guest.until(`curl -sS 127.0.0.1:2379/version | grep '"etcdcluster":"3.7'`);
    await guest.sh("systemctl disable --now quord; rm -r /var/lib/quord/default");
  },
};
