/** A throwaway member, for builds that run quord to learn which functions to compile in advance. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";

/** A program and its first arguments. */
export type Command = readonly [string, ...string[]];

const LIFE_MS_MAX = 600_000;

/**
 * Starts the server `command` on loopback and in a new directory, calls `work` with its host:port,
 * and stops the server with SIGTERM. Rejects with the log if the server ends before it is ready.
 */
export async function withMember<T>(
  [program, ...args]: Command,
  work: (endpoint: string) => T | Promise<T>,
): Promise<T> {
  const dir = mkdtempSync(join(tmpdir(), "quord-member-"));
  const endpoint = `127.0.0.1:${await freePort()}`;
  const flags = [
    `--data-dir=${dir}`,
    `--listen-client-urls=http://${endpoint}`,
    `--advertise-client-urls=http://${endpoint}`,
    "--listen-peer-urls=http://127.0.0.1:0",
  ];
  const child = spawn(program, [...args, ...flags], {
    // The user's ETCD_* variables could point to real data.
    env: { PATH: process.env["PATH"] },
    stdio: ["ignore", "ignore", "pipe"],
    timeout: LIFE_MS_MAX,
  });
  const closed = once(child, "close");
  try {
    await new Promise<void>((resolve, reject) => {
      let log = "";
      child.stderr.on("data", (chunk: Buffer) => {
        log += chunk.toString();
        if (log.includes("notified init daemon")) resolve();
      });
      closed.then(() => reject(new Error(`the member did not start:\n${log}`)), reject);
    });
    return await work(endpoint);
  } finally {
    child.kill();
    await closed.finally(() => rmSync(dir, { recursive: true }));
  }
}

async function freePort(): Promise<number> {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  await once(server.close(), "close");
  return port;
}
