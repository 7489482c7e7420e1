/** The real programs that ask the agent. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { text as readText } from "node:stream/consumers";
import { ROOT } from "../../../lib/binaries.ts";
import { Daemon, freshFile } from "../../../lib/daemon.ts";
import { run } from "../../../lib/processes.ts";
import { needProgram } from "../../../lib/system-programs.ts";

const DIG = needProgram("dig");
const DNSMASQ = needProgram("dnsmasq");
const HAPROXY = needProgram("haproxy");

/** The block of the manual that is marked with this language. */
function shipped(language: string): string {
  const manual = readFileSync(join(ROOT, "docs/reference/dns.md"), "utf8");
  return manual.split(`\`\`\`${language}\n`)[1]!.split("```")[0]!;
}

export interface DigResult {
  readonly text: string;
  /** Undefined without a response. */
  readonly status: string | undefined;
  /** The data of the answers, sorted. */
  readonly answers: readonly string[];
}

/** Asks the agent. Throws if dig finds fault with the response. */
export async function dig(words: string): Promise<DigResult> {
  const server = words.includes("@") ? [] : ["@127.0.0.1"];
  const { stdout: text } = await run(DIG, ["-r", "-p", "8600", ...server, ...words.split(" ")]);
  assert.doesNotMatch(text, /malformed|bad packet|extra bytes|mismatch/i);
  const lines = text.split(";; ANSWER SECTION:\n")[1]?.split("\n\n")[0]!.split("\n") ?? [];
  const answers = lines.map((line) => line.split(/\s+/).slice(4).join(" ")).sort();
  return { text, status: /status: (\w+)/.exec(text)?.[1], answers };
}

/** The addresses that `getaddrinfo` finds, sorted. */
export async function getent(database: "ahosts" | "ahostsv4", name: string): Promise<string[]> {
  // By default it asks only for the families of which the machine has more than a loopback.
  const { stdout } = await run("getent", ["--no-addrconfig", database, name]);
  return (stdout.match(/^\S+(?= +STREAM)/gm) ?? []).sort();
}

/** Where dnsmasq asks for the names below `example`. */
export const UPSTREAM = "127.0.0.53";

/** On port 53, with no other servers than the agent and `UPSTREAM`. */
export function startDnsmasq(): Promise<Daemon> {
  const own = ["no-resolv", "no-hosts", "stop-dns-rebind", "listen-address=127.0.0.1"];
  own.push("bind-interfaces", `server=/example/${UPSTREAM}`);
  const file = freshFile("dnsmasq.conf", `${own.join("\n")}\n${shipped("dnsmasq")}`);
  const dnsmasq = new Daemon(DNSMASQ, ["--no-daemon", `--conf-file=${file}`]);
  return dnsmasq.until(() => dnsmasq.log.includes("using nameserver"));
}

const FRONT_PORT = 8080;
const ADMIN_PORT = 9999;
const HAPROXY_HEAD = `global
  maxconn 100
  stats socket 127.0.0.1:${ADMIN_PORT}
defaults
  mode http
  timeout connect 30s
  timeout client 30s
  timeout server 30s
frontend front
  bind 127.0.0.1:${FRONT_PORT}
  default_backend api
`;

/**
 * HAProxy in front of the service `api`. It has no health checks, so it learns of changes only from
 * DNS.
 */
export class HaProxy {
  static async start(): Promise<HaProxy> {
    const file = freshFile("haproxy.cfg", HAPROXY_HEAD + shipped("haproxy"));
    const haProxy = new HaProxy();
    await new Daemon(HAPROXY, ["-db", "-f", file]).until(() =>
      haProxy.servers().catch(() => false),
    );
    return haProxy;
  }

  /** The addresses to which it would send requests, sorted. */
  async servers(): Promise<string[]> {
    const socket = connect(ADMIN_PORT, "127.0.0.1");
    socket.write("show servers state api\n");
    const [, head = "", ...lines] = (await readText(socket)).trim().split("\n");
    const names = head.split(" ").slice(1);
    return lines
      .map((line) => Object.fromEntries(line.split(" ").map((value, i) => [names[i], value])))
      .filter((server) => server.srv_op_state === "2" && server.srv_addr !== "-")
      .map((server) => `${server.srv_addr}:${server.srv_port}`)
      .sort();
  }

  /**
   * The distinct bodies of many responses, sorted. A new server gets requests only after the
   * current round, which can have one request for each server slot of the backend.
   */
  async reached(): Promise<string[]> {
    const bodies = new Set<string>();
    for (let i = 0; i < 110; i++)
      bodies.add(await (await fetch(`http://127.0.0.1:${FRONT_PORT}`)).text());
    return [...bodies].sort();
  }
}
