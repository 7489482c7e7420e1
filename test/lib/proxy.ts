/** Starts proxies as processes. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Kind } from "./binaries.ts";
import { freePort, type Member, spawnMember } from "./processes.ts";

const READY = /started gRPC proxy|ready to proxy client requests/;

/** Starts `gateway` or `grpc-proxy` on a free port, and waits for the line that says it serves. */
export async function startProxy(
  command: "gateway" | "grpc-proxy",
  endpoints: readonly string[],
  { kind = "quord", flags = [] }: { readonly kind?: Kind; readonly flags?: readonly string[] } = {},
): Promise<Member> {
  const client = await freePort();
  const address = `127.0.0.1:${client}`;
  const usual = [command, "start", `--listen-addr=${address}`, `--endpoints=${endpoints}`];
  if (command === "grpc-proxy") usual.push(`--advertise-client-url=${address}`);
  const proxy = await spawnMember(kind, {
    isBare: true,
    ports: { client, peer: 0 },
    flags: [...usual, ...flags],
  });
  while (!READY.test(proxy.log())) {
    if (!proxy.alive()) throw new Error(`the proxy has ended: ${proxy.log()}`);
    await sleep(5);
  }
  return proxy;
}
