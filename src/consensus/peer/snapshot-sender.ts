import type { Agent, ClientRequest } from "node:http";
import { formatBytes } from "../../common/base/index.ts";
import { after } from "../../common/timers/index.ts";
import { type Message, Writer } from "../../wire/proto/index.ts";
import type { SnapshotImage } from "../member/index.ts";
import { begin, readReply, type Reply } from "./http/call.ts";
import { writeFramedMessage } from "./encoders.ts";
import { identityFields } from "./identity.ts";
import { IdleTimer } from "./idle-timer.ts";
import { hex, type Local, reasonOf, type Remote, SLOW_LINK_TIMEOUTS } from "./local.ts";
import { checkPosted } from "./post.ts";

/** Bytes of a snapshot that are read and sent in one turn. */
const PIECE_BYTES = 256 * 1024;
/** The limit for reading the answer (etcd: `snapResponseReadTimeout`). */
const REPLY_TIMEOUT_MS = 5000;
/** The answer may take longer than a piece: the receiver first reads the file, at this rate. */
const READ_BYTES_PER_MS = 1000;
const REPLY_BYTES_MAX = 64 * 1024;

/** Sends snapshots to a peer: a message, then the page file. */
export class SnapshotSender {
  readonly #local: Local;
  readonly #remote: Remote;
  readonly #agent: () => Agent;
  readonly #stop = new AbortController();
  /** Ends the latest transfer. */
  #latest: AbortController | undefined;

  constructor(local: Local, remote: Remote, agent: () => Agent) {
    this.#local = local;
    this.#remote = remote;
    this.#agent = agent;
  }

  /**
   * Sends a snapshot, closes the image, and reports the result to the inbox once. An earlier
   * transfer is ended without a report, because raft would take its result for that of this one.
   */
  async send(m: Message, image: SnapshotImage): Promise<void> {
    const { logger, metrics, inbox } = this.#local;
    const { id, urls } = this.#remote;
    const facts = {
      "snapshot-index": m.snapshot!.meta.index,
      "remote-peer-id": hex(id),
      bytes: image.sizeBytes,
      size: formatBytes(image.sizeBytes),
    };
    logger.info("sending database snapshot", facts);
    metrics.snapshotsSending.add(id);
    const begun = performance.now();
    const url = urls.pick();
    this.#latest?.abort();
    const transfer = (this.#latest = new AbortController());
    const signal = AbortSignal.any([this.#stop.signal, transfer.signal]);
    const failure = await this.#post({ url, signal }, m, image).catch(reasonOf);
    image.close();
    metrics.snapshotsSending.add(id, -1);
    if (transfer !== this.#latest) return;
    if (failure === undefined) {
      inbox.reportSnapshot(id, true);
      logger.info("sent database snapshot", facts);
      metrics.sentBytes.add(id, image.sizeBytes);
      metrics.snapshotsSent.add(id);
      metrics.snapshotSendSeconds.observe(id, (performance.now() - begun) / 1000);
      return;
    }
    logger.warn("failed to send database snapshot", { ...facts, error: failure });
    urls.failed(url);
    inbox.reportSnapshot(id, false);
    metrics.sendFailures.add(id);
    metrics.snapshotSendFailures.add(id);
  }

  stop(): void {
    this.#stop.abort();
  }

  async #post(
    { url, signal }: { url: string; signal: AbortSignal },
    m: Message,
    image: SnapshotImage,
  ): Promise<string | undefined> {
    const request = begin({
      url,
      method: "POST",
      path: "/raft/snapshot",
      fields: { "Content-Type": "application/octet-stream", ...identityFields(this.#local) },
      agent: this.#agent(),
      identity: this.#local.identity,
      dialTimeoutMs: this.#local.dialTimeoutMs,
      signal,
    });
    const answer = replyTo(request);
    const pieceMs = SLOW_LINK_TIMEOUTS * this.#local.writeTimeoutMs;
    const giveUp = (): void => void request.destroy(new Error("i/o timeout"));
    let idle = new IdleTimer(pieceMs, giveUp);
    try {
      await upload(request, answer, { m, image, onPiece: () => idle.heard() });
      idle.stop();
      idle = new IdleTimer(pieceMs + image.sizeBytes / READ_BYTES_PER_MS, giveUp);
      return checkPosted(this.#local, this.#remote, await answer);
    } finally {
      idle.stop();
      if (!request.writableEnded) request.destroy();
    }
  }
}

async function upload(
  request: ClientRequest,
  answer: Promise<Reply>,
  { m, image, onPiece }: { m: Message; image: SnapshotImage; onPiece: () => void },
): Promise<void> {
  // Two buffers alternate: while one is sent, the next part is read into the other.
  const pieces = [new Uint8Array(PIECE_BYTES), new Uint8Array(PIECE_BYTES)];
  const writes: PromiseWithResolvers<void>[] = [];
  // An early answer is a refusal, or the end of the connection, so the rest need not be sent. A
  // race with `answer` for each piece would leave a callback on it, and all would run in one turn.
  let isAnswered = false;
  const end = (): void => {
    isAnswered = true;
    for (const write of writes) write.resolve();
  };
  answer.then(end, end);
  const head = new Writer(4096);
  writeFramedMessage(head, m);
  request.write(head.copy());
  for (let offset = 0; offset < image.sizeBytes && !isAnswered; offset += PIECE_BYTES) {
    onPiece();
    const which = (offset / PIECE_BYTES) % 2;
    await writes[which]?.promise;
    const piece = pieces[which]!.subarray(0, image.sizeBytes - offset);
    await image.read(offset, piece);
    const write = (writes[which] = Promise.withResolvers<void>());
    request.write(piece, () => write.resolve());
    await new Promise(setImmediate);
  }
  if (!isAnswered) request.end();
}

function replyTo(request: ClientRequest): Promise<Reply> {
  return new Promise((resolve, reject) => {
    request.on("error", reject);
    request.on("close", () => reject(new Error("connection closed")));
    request.on("response", (response) => {
      const timer = after(REPLY_TIMEOUT_MS, () => response.destroy(new Error("i/o timeout")));
      readReply(response, REPLY_BYTES_MAX, (reply) => {
        timer.stop();
        if (reply instanceof Error) reject(reply);
        else resolve(reply);
      });
    });
  });
}
