/**
 * Measures the CPU time that a member spends on a read of one key: `GET /v1/keys/KEY` beside
 * `POST /v3/kv/range`, in alternating rounds over HTTP/1.1.
 *
 *   npm run bench -- http [--quick]
 *
 * Exits with 1 if /v1/ costs more.
 */
import { connect } from "node:net";
import { readArguments } from "../test/lib/cluster/command.ts";
import { cpuSeconds } from "../test/lib/cpu.ts";
import { median } from "../test/lib/figures.ts";
import { startMember } from "../test/lib/processes.ts";
import { table, times } from "./lib/report.ts";

const { isQuick } = readArguments([]);
const [ROUNDS, REQUESTS] = isQuick ? [3, 4_000] : [5, 10_000];
const CONNECTIONS = 16;
const KEY = "shop/workers";
const FIELDS = "Host: localhost\r\nUser-Agent: bench\r\nAccept: */*\r\n";
const BODY = JSON.stringify({ key: btoa(KEY) });
const V1 = `GET /v1/keys/${KEY} HTTP/1.1\r\n${FIELDS}\r\n`;
const V3 = `POST /v3/kv/range HTTP/1.1\r\n${FIELDS}Content-Length: ${BODY.length}\r\n\r\n${BODY}`;

const member = await startMember("quord");

/** Sends one request after the other. On loopback, each answer arrives in one piece. */
function repeat(request: string, count: number): Promise<void> {
  return new Promise((resolve, reject) => {
    const socket = connect(member.ports.client, "127.0.0.1").on("error", reject);
    socket.setNoDelay().write(request);
    socket.on("data", (answer) => {
      if (answer.toString("latin1", 9, 12) !== "200") reject(new Error(answer.toString()));
      else if (--count > 0) socket.write(request);
      else socket.end(resolve);
    });
  });
}

async function microsecondsOf(request: string): Promise<number> {
  const before = cpuSeconds(member.pid);
  const connections = Array.from({ length: CONNECTIONS }, () =>
    repeat(request, REQUESTS / CONNECTIONS),
  );
  await Promise.all(connections);
  return ((cpuSeconds(member.pid) - before) * 1e6) / REQUESTS;
}

const rows: string[][] = [];
let ratioMax = 0;
for (const bytes of [8, 4096]) {
  await fetch(`http://${member.endpoint}/v1/keys/${KEY}`, {
    method: "PUT",
    body: "x".repeat(bytes),
  });
  const rounds: (readonly [number, number])[] = [];
  for (let n = 0; n <= ROUNDS; n++)
    rounds.push([await microsecondsOf(V1), await microsecondsOf(V3)]);
  // The first round warms the compiler up.
  const [v1, v3] = [0, 1].map((i) => median(rounds.slice(1).map((round) => round[i]!)));
  rows.push([`${bytes} bytes`, v1!.toFixed(1), v3!.toFixed(1), times(v1! / v3!)]);
  ratioMax = Math.max(ratioMax, v1! / v3!);
}
console.log(table(["value", "µs, /v1/keys/KEY", "µs, /v3/kv/range", "ratio"], rows));
process.exit(ratioMax <= 1 ? 0 : 1);
