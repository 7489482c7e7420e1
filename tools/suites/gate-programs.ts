/**
 * Checks that the gate has its programs and rights, so that it does not miss one after an hour. It
 * fetches those that the suites would fetch. The first that is missing ends this process.
 */
import { existsSync, readFileSync } from "node:fs";
import { RELEASES } from "../../test/compatibility/releases/releases.ts";
import { needPeer } from "../../test/lib/binaries.ts";
import { runtimeProgram } from "../../test/lib/clients/runtimes.ts";
import { skip } from "../../test/lib/cluster/command.ts";
import { needKubeApiServer, needTraefik } from "../../test/lib/conda.ts";
import { debianEtcd, debianPrograms } from "../../test/lib/debian-etcd.ts";
import { earlierQuord } from "../../test/lib/earlier-quord.ts";
import { needProgram } from "../../test/lib/system-programs.ts";
import { needMachines } from "../../test/packaging/release/checks.ts";
import { needRclone } from "../../test/reliability/backup-store/rclone.ts";
import { needS3Server } from "../../test/reliability/backup-store/s3-server.ts";
import { DISK_PACKAGES } from "../../test/reliability/power/disk.ts";
import { INTEGRATION_PACKAGES } from "../interop/integration/adaptation.ts";
import { needPackages } from "../release/system.ts";

const PEERS = [
  "etcd",
  "etcdctl",
  "etcdutl",
  "etcd-3.6",
  "etcd-3.5",
  "bbolt",
  "benchmark",
  "bursts",
  "resolver",
  "robustness.test",
];
const PROGRAMS = [
  "chromium",
  "curl",
  "dig",
  "dnsmasq",
  "haproxy",
  "ip",
  "jq",
  "mvn",
  "nft",
  "nginx",
  "prometheus",
  "strace",
  "vde_switch",
  "wirefilter",
] as const;

for (const name of [...PEERS, ...Object.keys(INTEGRATION_PACKAGES)]) needPeer(name);
for (const name of PROGRAMS) needProgram(name);

needMachines("the gate");
for (const path of ["/dev/fuse", "/dev/loop-control"]) if (!existsSync(path)) skip(`no ${path}`);
if (!readFileSync("/proc/mounts", "utf8").includes(" cgroup2 rw"))
  skip("systemd needs control groups of version 2");

needPackages([...DISK_PACKAGES, "openssl", "python3", "umoci"]);
for (const suite of ["bullseye", "bookworm", "trixie"] as const) debianEtcd(suite);
debianPrograms("trixie", ["golang-cfssl"]);
needKubeApiServer();
needTraefik();
needS3Server();
needRclone();
for (const runtime of ["bun", "deno", "oldest-node", "refused-node"] as const)
  runtimeProgram(runtime);
for (const commit of RELEASES) earlierQuord(commit);
