/** Sends a flood from a thread of its own, with as little work as that takes. */
import { connect, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { isMainThread, parentPort, Worker, workerData } from "node:worker_threads";
import { FLOODS, type Flood } from "./list.ts";

interface Job {
  readonly name: string;
  readonly port: number;
}

const TRICKLE_MS = 50;
/** The pause between two connections of a flood that drops its connections. */
const DROP_MS = 20;

/** Makes the bytes of a flood. Its first byte leaves at `begin`. */
export async function prepareFlood(job: Job): Promise<{ begin(): void; end(): Promise<number> }> {
  const worker = new Worker(new URL(import.meta.url), { workerData: job });
  await new Promise((resolve, reject) => {
    worker.once("message", resolve);
    worker.once("error", reject);
  });
  return {
    begin: () => worker.postMessage("begin", []),
    end: () => worker.terminate(),
  };
}

async function flood(port: number, kind: Flood, bytes: Buffer): Promise<void> {
  const socket = connect({ host: "127.0.0.1", port, noDelay: true });
  socket.on("error", () => {});
  if (kind.isRead) socket.on("data", () => {});
  else socket.pause();
  if (kind.trickleBytes !== undefined) return trickle(socket, bytes, kind.trickleBytes);
  if (kind.isDropped === undefined) {
    socket.write(bytes);
    return;
  }
  await new Promise((sent) => socket.write(bytes, sent));
  socket.destroy();
  await sleep(DROP_MS);
  return flood(port, kind, bytes);
}

async function trickle(socket: Socket, bytes: Buffer, count: number): Promise<void> {
  for (let at = 0; at < bytes.length && !socket.destroyed; at += count) {
    socket.write(bytes.subarray(at, at + count));
    await sleep(TRICKLE_MS);
  }
}

if (!isMainThread && parentPort !== null) {
  const { name, port } = workerData as Job;
  const kind = FLOODS.find((each) => each.name === name)!;
  const bytes = kind.bytes();
  parentPort.once("message", () => {
    for (let i = 0; i < kind.connections; i++) void flood(port, kind, bytes);
  });
  parentPort.postMessage("ready", []);
}
