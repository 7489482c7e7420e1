/**
 * Sends single requests that are as costly as the size limits allow, while another client puts and
 * a third asks for `/version`, each one request after the other.
 *
 *   npm run suite -- stalls [--only REGEXP] [--kind quord] [--auth] [--proxy [--namespace PREFIX]]
 *       [--any-speed]
 *
 * Each wait is reported in wall-clock time, and in CPU time of the server's main thread, which a
 * busy machine hardly changes. The command fails when the CPU time is above 200 ms. A put may wait
 * longer for a transaction that writes, because writes are applied in order. A page may wait
 * twice in the queue of connections, so its limit grows with their number.
 *
 * A slow processor exceeds those limits. With `--any-speed`, such a wait is only printed as "slow",
 * up to three times the limit. Work that grows faster than its input takes far longer still.
 */
import { parseArgs } from "node:util";
import { connect } from "../../../src/client/sdk/index.ts";
import type { Kind } from "../../lib/binaries.ts";
import { type Member, startMember } from "../../lib/processes.ts";
import { startProxy } from "../../lib/proxy.ts";
import { longestWait } from "../../lib/waits.ts";
import { COSTLY, type Costly } from "./costly.ts";

const WAIT_MS_MAX = 200;
const ANY_SPEED_FACTOR = 3;
/** Up to 8 ms were measured. */
const PAGE_MS_PER_CONNECTION = 10;

/** Turns authentication on. Returns the token of a user that may use all keys and is not root. */
async function enableAuth({ endpoint }: Member): Promise<string> {
  const post = (path: string, body: object) =>
    fetch(`http://${endpoint}/v3/auth/${path}`, { method: "POST", body: JSON.stringify(body) });
  for (const name of ["root", "app"]) {
    await post("user/add", { name, password: name });
    await post("role/add", { name });
    await post("user/grant", { user: name, role: name });
  }
  const perm = { permType: "READWRITE", key: "AA==", range_end: "AA==" };
  await post("role/grant", { name: "app", perm });
  await post("enable", {});
  const answer = await post("authenticate", { name: "app", password: "app" });
  return ((await answer.json()) as { token: string }).token;
}

/** Prints the waits beside one request, and returns whether they are short enough. */
async function measure(kind: Kind, costly: Costly): Promise<boolean> {
  const { name, prepare, isLongWrite, connections } = costly;
  const send = prepare();
  const member = await startMember(kind, { flags: ["--bcrypt-cost=4"] });
  const flags = [`--namespace=${values.namespace}`];
  const server = values.proxy
    ? await startProxy("grpc-proxy", [member.endpoint], { kind, flags })
    : member;
  try {
    const token = values.auth ? await enableAuth(member) : "";
    const user = values.auth && { user: { name: "app", password: "app" } };
    await using client = connect({ endpoints: server.endpoint, ...user });
    const put = () => client.put("other", "value");
    const version = async () => (await fetch(`http://${server.endpoint}/version`)).text();
    await Promise.all([put(), version()]);
    const ports = { ...member.ports, client: server.ports.client };
    const answer = Promise.all(Array.from({ length: connections }, () => send(ports, token))).then(
      (answers) => answers[0]!,
      (error: Error) => error.message,
    );
    const waits = await Promise.all([version, put].map((ask) => longestWait(server, ask, answer)));
    const pageMsMax = Math.max(WAIT_MS_MAX, connections * PAGE_MS_PER_CONNECTION);
    const putShare = isLongWrite ? 0 : waits[1]!.cpuMs / WAIT_MS_MAX;
    const shareOfLimit = Math.max(waits[0]!.cpuMs / pageMsMax, putShare);
    const holds = shareOfLimit <= (values["any-speed"] ? ANY_SPEED_FACTOR : 1);
    const verdict = shareOfLimit <= 1 ? "ok    " : "slow  ";
    const shown = waits.map(({ ms, cpuMs }) =>
      `${ms.toFixed(0)} (${cpuMs.toFixed(0)})`.padStart(12),
    );
    console.log(name.padEnd(44), ...shown, holds ? verdict : "FAILED", (await answer).slice(0, 60));
    return holds;
  } catch (error) {
    console.log(name.padEnd(44), "FAILED", String(error), server.log().slice(-500));
    return false;
  } finally {
    await Promise.all([server.kill(), member.kill()]);
  }
}

const { values } = parseArgs({
  options: {
    only: { type: "string", default: "" },
    kind: { type: "string", default: "quord" },
    auth: { type: "boolean" },
    proxy: { type: "boolean" },
    "any-speed": { type: "boolean" },
    namespace: { type: "string", default: "" },
  },
});
console.log("request, longest wait in ms (of CPU) for /version and for a put, answer");
let failed = 0;
for (const costly of COSTLY.filter(({ name }) => new RegExp(values.only).test(name))) {
  if (!(await measure(values.kind as Kind, costly))) failed++;
}
process.exit(failed === 0 ? 0 : 1);
