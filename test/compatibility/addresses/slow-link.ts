import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { ctlProgram, serverProgram } from "../../lib/binaries.ts";
import { endWithUs, freshDir, run } from "../../lib/processes.ts";
import { type Machine, must } from "../../lib/machine.ts";

const ONE_WAY_MS = 150;
const MEMBERS = [1, 2, 3];
const FORMED_MS_MAX = 40_000;

function begin(program: string, args: readonly string[]): ChildProcess {
  const child = spawn(program, args, { stdio: ["ignore", "pipe", "ignore"] });
  endWithUs(child);
  return child;
}

/**
 * Starts three members on a link with a round trip of 300 ms. Their names also have IPv6 addresses,
 * at which nothing answers. Resolves with the outcome of a write.
 */
export async function writeOverSlowLink(machine: Machine): Promise<string> {
  machine.hosts = [
    "127.0.0.1 localhost",
    ...MEMBERS.flatMap((n) => [`fd78::${n} m${n}`, `10.78.0.${n} m${n}`]),
  ];
  const places = MEMBERS.map(() => begin("unshare", ["-n", "sleep", "infinity"]));
  const within = (n: number) => ["-t", String(places[n - 1]!.pid), "-n"];
  for (const n of MEMBERS) await entered(within(n));
  const script = join(import.meta.dirname, "slow-link.py");
  const link = begin("python3", [
    script,
    String(ONE_WAY_MS),
    ...places.map(({ pid }) => String(pid)),
  ]);
  await once(link.stdout!, "data");
  const cluster = MEMBERS.map((n) => `m${n}=http://m${n}:2380`).join(",");
  const members = MEMBERS.map((n) =>
    begin("nsenter", [...within(n), serverProgram("quord"), ...flagsOf(n), cluster]),
  );
  const put = [ctlProgram("quord"), "put", "a", "b", "--endpoints=m2:2379", "--dial-timeout=10s"];
  const args = [...within(1), ...put, `--command-timeout=${FORMED_MS_MAX}ms`];
  const { code, stderr } = await run("nsenter", args);
  for (const child of [...members, link, ...places]) child.kill("SIGKILL");
  return code === 0 ? "ok" : stderr;
}

/** The flags of a member. The caller appends the value of `--initial-cluster`. */
const flagsOf = (n: number): string[] => [
  `--name=m${n}`,
  `--data-dir=${join(freshDir(), "data")}`,
  "--heartbeat-interval=300",
  "--election-timeout=3000",
  "--listen-peer-urls=http://0.0.0.0:2380",
  "--listen-client-urls=http://0.0.0.0:2379",
  `--advertise-client-urls=http://m${n}:2379`,
  `--initial-advertise-peer-urls=http://m${n}:2380`,
  "--initial-cluster",
];

/** Waits until a process that has just started is in its new network namespace. */
async function entered(place: readonly string[]): Promise<void> {
  while (
    must("readlink /proc/self/ns/net") ===
    must(`nsenter ${place.join(" ")} readlink /proc/self/ns/net`)
  ) {
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
  must(`nsenter ${place.join(" ")} ip link set dev lo up`);
}
