/** New connections, as programs make them that start while members are replaced. */
import assert from "node:assert/strict";
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { get, type RequestOptions } from "node:https";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { createSecureContext } from "node:tls";
import { say } from "../../../lib/cluster/command.ts";
import type { Namespace } from "./namespace.ts";
import { certificateOf, hostOf } from "./store.ts";

const PAUSE_MS = 10;
const ANSWER_MS = 30_000;

/**
 * After an unanswered SYN, conntrack sends whatever comes from that port to the same pod for 120 s,
 * even if the pod is gone. An allowed failure could thus repeat itself in a later check. So the
 * requests take these ports in turn, which lasts longer than that.
 */
const PORTS = { first: 12_000, count: 18_000 };
let requests = 0;

/**
 * Sends one request after the other through the Service while `action` runs, each on a new
 * connection and without a retry. Resolves with the errors.
 */
export async function failuresDuring(
  namespace: Namespace,
  action: () => Promise<unknown>,
): Promise<string[]> {
  const secureContext = createSecureContext(await certificateOf(namespace, "admin"));
  const options = { host: hostOf(namespace), port: 2379, path: "/version", secureContext };
  const failures: string[] = [];
  const ended = new AbortController();
  let count = 0;
  const repeat = async (): Promise<void> => {
    for (; !ended.signal.aborted; count++) {
      await request(options).catch((error) => failures.push(String(error)));
      await sleep(PAUSE_MS);
    }
  };
  await Promise.all([repeat(), action().finally(() => ended.abort())]);
  say(`${failures.length} of ${count} new connections failed`);
  return failures;
}

async function request(options: RequestOptions): Promise<void> {
  const localPort = PORTS.first + (requests++ % PORTS.count);
  const sent = get({ ...options, localPort, agent: false, signal: AbortSignal.timeout(ANSWER_MS) });
  // An error after the headers also fails the reading of the body.
  sent.on("error", () => {});
  const [response] = (await once(sent, "response")) as [IncomingMessage];
  assert.match(await text(response), /etcdserver/);
}
