/** The Debian package, from the installation of the last release to the purge of this one. */
import assert from "node:assert/strict";
import type { Guest, Part } from "./guest.ts";
import { DEB, LAST_RELEASE } from "./release.ts";

const UNITS = "quord quord-agent quord-backup";

/** A property of each of the three units. */
async function show(guest: Guest, property: string): Promise<string[]> {
  return (await guest.sh(`systemctl show ${UNITS} -P ${property}`)).split(/\n+/);
}

export const PACKAGE: Part = {
  async "the last release installs, and serves once it is enabled"(guest) {
    await guest.sh(`dpkg --install quord-${LAST_RELEASE}.deb`);
    assert.deepEqual(await show(guest, "ActiveState"), ["inactive", "inactive", "inactive"]);
    await guest.sh(`echo ETCD_NAME=edited >> /etc/default/quord
      echo 'services: [{name: api, address: "127.0.0.1:80"}]' >> /etc/quord/agent.yaml
      systemctl enable --now ${UNITS}`);
    assert.equal(await guest.sh("quordctl put key/old 1"), "OK");
    assert.match(await guest.sh("journalctl -u quord -g git-sha"), new RegExp(LAST_RELEASE));
  },

  // Consul's package left the old program running: hashicorp/consul#8644.
  async "an upgrade restarts all three services, with their data and settings"(guest) {
    await guest.sh(`dpkg --force-confold --install ${DEB}`);
    for (const pid of await show(guest, "MainPID")) {
      // The link of an old process would end in "(deleted)".
      assert.equal(await guest.sh(`readlink /proc/${pid}/exe`), "/usr/bin/quord");
    }
    assert.match(await guest.sh("quordctl member list"), /started, edited,/);
    assert.equal(await guest.sh("quordctl put key/new 2"), "OK");
  },

  async "a reboot stops the services in good order, and starts them again"(guest) {
    await guest.reboot();
    assert.equal(await guest.sh("systemctl is-system-running --wait"), "running");
    assert.deepEqual(await show(guest, "ActiveState"), ["active", "active", "active"]);
    assert.deepEqual(await show(guest, "NRestarts"), ["0", "0", "0"]);
    const before = await guest.sh("journalctl --boot -1 -u 'quord*' -t systemd -o cat");
    assert.match(before, /Stopped quord\.service[^\n]*(\n.*Consumed.*)?$/);
    assert.doesNotMatch(before, /Failed|Killing/);
    assert.equal(await guest.sh("quordctl get --prefix key/"), "key/new\n2\nkey/old\n1");
    await guest.until("quordctl get --prefix services/api/ | grep 127.0.0.1:80");
  },

  // systemd gave etcd up after five starts without its address: shakenfist/shakenfist#688.
  async "a member waits for an address that the machine gets late"(guest) {
    await guest.sh("echo ETCD_LISTEN_PEER_URLS=http://192.0.2.2:2380 >> /etc/default/quord");
    await assert.rejects(guest.sh("systemctl restart quord"));
    await guest.until("[ $(systemctl show quord -P NRestarts) -gt 5 ]");
    await guest.sh("ip address add 192.0.2.2 dev lo");
    await guest.until("systemctl is-active quord");
  },

  async "a purge stops the services, and keeps the data and the backup"(guest) {
    assert.match(await guest.sh("dpkg --purge quord"), /the data in \/var\/lib\/quord are kept/);
    assert.deepEqual(await show(guest, "ActiveState"), ["inactive", "inactive", "inactive"]);
    assert.equal(await guest.sh("find /etc /usr/bin -name 'quord*'"), "");
    await guest.sh(`dpkg --install ${DEB}; systemctl start quord`);
    assert.equal(await guest.sh("quordctl get --prefix key/"), "key/new\n2\nkey/old\n1");
    await guest.sh(`systemctl stop quord; rm -r /var/lib/quord/default
      quordutl backup restore /var/lib/quord-backup/archive --data-dir /var/lib/quord/default
      chown -R quord:quord /var/lib/quord/default; systemctl start quord`);
    assert.equal(await guest.sh("quordctl get --prefix key/"), "key/new\n2\nkey/old\n1");
    await guest.sh("systemctl stop quord; rm -r /var/lib/quord/default");
  },
};
