/**
 * A FUSE server that covers a file with a slow view of itself. It serves one request at a time,
 * except that the latencies of reads overlap.
 *
 *   slow-file.ts FILE LIMITS
 *
 * The file LIMITS has `Limits` as JSON, and may be replaced at any time. The layouts of requests and
 * replies are those of `linux/fuse.h`, version 7.31.
 */
import { execFileSync } from "node:child_process";
import { fstatSync, openSync, read, readFileSync, readSync, writeSync, writevSync } from "node:fs";
import { constants } from "node:os";
import { promisify } from "node:util";
import { type Limits, Throttle } from "./throttle.ts";

const OP = { getattr: 3, open: 14, read: 15, write: 16, fsync: 20, init: 26 } as const;
/** FORGET, INTERRUPT and BATCH_FORGET. */
const WITHOUT_REPLY = new Set([2, 36, 42]);
/** Offsets in a request. The last three are those of reads and writes. */
const AT = { opcode: 4, id: 8, offset: 48, length: 56, data: 80 } as const;
const FLAG = { directIo: 1, bigWrites: 1 << 5, asyncDirectIo: 1 << 15, maxPages: 1 << 22 } as const;
const PAGE_BYTES = 4096;
const DATA_BYTES_MAX = 2 ** 20;
const QUEUE_DEPTH = 64;

const [path, limitsPath] = process.argv.slice(2) as [string, string];
const file = openSync(path, "r+");
const fuse = openSync("/dev/fuse", "r+");
const request = Buffer.alloc(DATA_BYTES_MAX + PAGE_BYTES);
const limits = (): Limits => JSON.parse(readFileSync(limitsPath, "latin1"));
const throttle = new Throttle(limits);
const neverNotified = new Int32Array(new SharedArrayBuffer(4));
let delayedReplies = 0;

function pause(ms: number): void {
  if (ms > 0) Atomics.wait(neverNotified, 0, 0, ms);
}

/** A structure of zeros, with 32-bit numbers at some offsets. */
function struct(bytes: number, fields: Readonly<Record<number, number>> = {}): Buffer {
  const result = Buffer.alloc(bytes);
  for (const [at, value] of Object.entries(fields)) result.writeUInt32LE(value, Number(at));
  return result;
}

/** Undefined for an operation that a loop device can do without. */
function replyTo(opcode: number): Buffer | undefined {
  switch (opcode) {
    case OP.init: {
      const flags = FLAG.bigWrites | FLAG.asyncDirectIo | FLAG.maxPages;
      const pages = DATA_BYTES_MAX / PAGE_BYTES;
      return struct(64, { 0: 7, 4: 31, 12: flags, 16: QUEUE_DEPTH, 20: DATA_BYTES_MAX, 28: pages });
    }
    case OP.getattr: {
      const { size, mode, nlink } = fstatSync(file);
      const [validSeconds, inode] = [3600, 1];
      const [low, high] = [size % 2 ** 32, Math.floor(size / 2 ** 32)];
      return struct(104, { 0: validSeconds, 16: inode, 24: low, 28: high, 76: mode, 80: nlink });
    }
    case OP.open:
      return struct(16, { 8: FLAG.directIo });
    case OP.read:
    case OP.write:
      return transfer(opcode);
    case OP.fsync:
      pause(throttle.flush());
      return struct(0);
    default:
      return undefined;
  }
}

function transfer(opcode: number): Buffer {
  const offset = Number(request.readBigUInt64LE(AT.offset));
  const length = request.readUInt32LE(AT.length);
  const data = request.subarray(AT.data, AT.data + length);
  pause(throttle.transfer({ offset, length }, performance.now()));
  if (opcode === OP.read) return data.subarray(0, readSync(file, data, 0, length, offset));
  return struct(8, { 0: writeSync(file, data, 0, length, offset) });
}

function replyLater(reply: Buffer, ms: number): void {
  delayedReplies++;
  setTimeout(() => {
    delayedReplies--;
    writeSync(fuse, reply);
  }, ms);
}

async function serveOne(): Promise<void> {
  // A blocking read is cheaper, but would hold up the timers.
  if (delayedReplies === 0) readSync(fuse, request);
  else await promisify(read)(fuse, request, 0, request.length, null);
  const opcode = request.readUInt32LE(AT.opcode);
  if (WITHOUT_REPLY.has(opcode)) return;
  const body = replyTo(opcode);
  const error = body === undefined ? -constants.errno.ENOSYS : 0;
  const header = struct(16, { 0: 16 + (body?.length ?? 0), 4: error >>> 0 });
  header.writeBigUInt64LE(request.readBigUInt64LE(AT.id), AT.id);
  const parts = body === undefined ? [header] : [header, body];
  const delayMs = opcode === OP.read ? limits().readMs : undefined;
  if (delayMs === undefined) writevSync(fuse, parts);
  else replyLater(Buffer.concat(parts), delayMs);
}

const options = "fd=3,rootmode=100000,user_id=0,group_id=0";
execFileSync("mount", ["--internal-only", "-t", "fuse", "-o", options, "slow", path], {
  stdio: ["ignore", "ignore", "inherit", fuse],
});
writeSync(1, "mounted\n");
try {
  for (;;) await serveOne();
} catch (error) {
  // ENODEV says that the mount has ended.
  if ((error as NodeJS.ErrnoException).code !== "ENODEV") throw error;
}
