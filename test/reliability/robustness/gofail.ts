/**
 * The part of gofail's interface that etcd's robustness tests use. It runs inside the test bundle.
 *
 * `GOFAIL_FAILPOINTS` has `NAME=TERM;…`. At the address in `GOFAIL_HTTP`, `GET /` lists the
 * failpoints, `PUT /NAME` sets one to the term in the body, and `DELETE /NAME` clears it.
 * A term is `panic`, or a sleep such as `sleep("1s")`.
 */
import { writeSync } from "node:fs";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { FAILPOINTS } from "./failpoints.ts";

const SLEEP = /^sleep\("([\d.]+)(ms|s)"\)$/;

/** The terms of the failpoints that are set. */
const terms = new Map<string, string>();
/** The failpoints at which a compaction waits for a commit. */
const held = new Set<string>();

/** What the edits of `failpoints.ts` call. */
export const gofail = {
  /** Ends the process, or returns the sleep. Returns undefined if the failpoint is not set. */
  reach(name: string): Promise<void> | undefined {
    const term = terms.get(name);
    if (term === undefined) return undefined;
    writeSync(2, `failpoint reached: ${name}=${term}\n`);
    if (term === "panic") process.kill(process.pid, "SIGKILL");
    const [, count, unit] = SLEEP.exec(term)!;
    return sleep(Number(count) * (unit === "s" ? 1000 : 1));
  },

  /** Stops a compaction while the failpoint is set. The next commit reaches the failpoint. */
  *hold(name: string): Generator<"pinned", void> {
    held.add(name);
    while (terms.has(name)) yield "pinned";
    held.delete(name);
  },

  held: (): string[] => [...held],

  /** Whether this process has installed a leader's snapshot. */
  hasInstalled: false,
};

function isSupported(name: string, term: string): boolean {
  const point = FAILPOINTS.find((candidate) => candidate.name === name);
  return point !== undefined && (term === "panic" || (point.canSleep && SLEEP.test(term)));
}

async function answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
  const [path, term] = [request.url!.slice(1), await text(request)];
  if (request.method === "GET" && path === "") {
    response.end(FAILPOINTS.map(({ name }) => `${name}=${terms.get(name) ?? ""}\n`).join(""));
  } else if (request.method === "PUT" && isSupported(path, term)) {
    // The answer must leave before the failpoint can end the process.
    response.writeHead(204).end(() => terms.set(path, term));
  } else if (request.method === "DELETE" && terms.delete(path)) {
    response.writeHead(204).end();
  } else {
    response.writeHead(400).end(`not supported: ${request.method} ${path} ${term}`);
  }
}

for (const setting of process.env["GOFAIL_FAILPOINTS"]?.split(";") ?? []) {
  const [name = "", term = ""] = setting.split("=");
  if (!isSupported(name, term)) throw new Error(`not supported: ${setting}`);
  terms.set(name, term);
}
const [host, port] = process.env["GOFAIL_HTTP"]?.split(":") ?? [];
if (port !== undefined) createServer(answer).listen(Number(port), host).unref();
