/** The package's unit under the sandbox options of systemd.exec(5), beside Debian's etcd. */
import assert from "node:assert/strict";
import type { Guest, Part } from "./guest.ts";
import { NEED_PACKAGE } from "./release.ts";

/**
 * A restart would hide a crash, and the usual cost of a password is too slow in the guest.
 * PrivatePIDs is left out: with it, systemd 257 ends even etcd by SIGKILL at a stop.
 */
const HARDENING = `Restart=no
Environment=ETCD_BCRYPT_COST=4
CapabilityBoundingSet=
DevicePolicy=closed
IPAddressAllow=localhost
IPAddressDeny=any
KeyringMode=private
LockPersonality=yes
MemoryDenyWriteExecute=yes
NoExecPaths=/
ExecPaths=/usr
NoNewPrivileges=yes
PrivateDevices=yes
PrivateIPC=yes
PrivateMounts=yes
PrivateTmp=yes
PrivateUsers=yes
ProcSubset=pid
ProtectClock=yes
ProtectControlGroups=strict
ProtectHome=yes
ProtectHostname=yes
ProtectKernelLogs=yes
ProtectKernelModules=yes
ProtectKernelTunables=yes
ProtectProc=invisible
ProtectSystem=strict
RemoveIPC=yes
RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX
RestrictNamespaces=yes
RestrictRealtime=yes
RestrictSUIDSGID=yes
SystemCallArchitectures=native
SystemCallFilter=@system-service
SystemCallFilter=~@privileged @resources
TasksMax=50
UMask=0077`;

async function harden(guest: Guest, more: string): Promise<void> {
  await guest.sh(`rm -rf /var/lib/quord/default
    systemctl edit --runtime --stdin quord <<< '[Service]\n${HARDENING}\n${more}'`);
}

/** A password, a defragmentation and the metrics need threads, new files and /proc. */
async function assertServes(guest: Guest): Promise<void> {
  await guest.sh("systemctl start quord");
  // systemd only logs a setting that it does not understand.
  assert.doesNotMatch(await guest.sh("journalctl -u quord -t systemd"), /ignoring/i);
  await guest.sh("grep 'Seccomp:.2' /proc/$(systemctl show quord -P MainPID)/status");
  await guest.sh(`quordctl put key value; quordctl user add alice:secret; quordctl defrag
    quordctl snapshot save /tmp/snapshot.db; curl -fsS 127.0.0.1:2379/metrics > /dev/null
    systemctl stop quord`);
  assert.equal(await guest.sh("systemctl show quord -P Result"), "success");
}

export const HARDENED: Part = {
  async "etcd serves in a hardened unit"(guest) {
    await guest.sh(`${NEED_PACKAGE}; dpkg-deb --extract etcd-server_*.deb /usr/local/etcd`);
    await harden(guest, "ExecStart=\nExecStart=/usr/local/etcd/usr/bin/etcd");
    await assertServes(guest);
  },

  async "quord serves in that unit, and names the option that slows it"(guest) {
    await harden(guest, "");
    await assertServes(guest);
    assert.match(await guest.sh("journalctl -u quord -g slower"), /MemoryDenyWriteExecute=no/);
    const tool = "systemd-run --quiet --pipe -p MemoryDenyWriteExecute=yes quordctl get key";
    assert.match(await guest.sh(`systemctl start quord; ${tool}`), /^key\nvalue$/m);
    await guest.sh("systemctl stop quord");
  },

  async "it also serves without that option"(guest) {
    await harden(guest, "MemoryDenyWriteExecute=no");
    await assertServes(guest);
    await guest.sh("systemctl revert quord; rm -r /var/lib/quord/default");
  },
};
