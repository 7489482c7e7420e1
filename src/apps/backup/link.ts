import { systemErrorText } from "../../common/base/index.ts";
import { type api, CODE, unpackEntries } from "../../wire/proto/index.ts";
import {
  backup,
  Client,
  type ClientOptions,
  type Credentials,
  Deadline,
  describeError,
  kv,
  LONG_LIVED_CLIENT,
  maintenance,
  type MessageStream,
  present,
  StatusError,
  throwUndecodable,
  within,
} from "../../client/core/index.ts";
import type { Identity } from "../../storage/archive/index.ts";
import { fetchSnapshot } from "./snapshot-file.ts";
import type { Batch, Failure, SnapshotFile } from "./steps/events.ts";

/** How to reach any member. */
export interface Access extends Credentials, Pick<ClientOptions, "dial"> {
  /**
   * The backup disconnects from a member that takes longer than this to accept the login, or to
   * show that it is up to date.
   */
  readonly timeoutMs: number;
}

/** A member commits its page file before a snapshot, which may take long on a busy disk. */
const SNAPSHOT_SILENCE_MS = 60_000;
/** The id becomes a part of a name in the destination, so no other text is taken. */
const DIRECTORY_ID = /^[\da-f]{16}$/;

/**
 * One connection to one member. It never reconnects, so all its data comes from one member process,
 * and therefore from one log. Once the connection has ended, calls fail with the reason for its
 * end.
 */
export class Link {
  readonly #client: Client;
  readonly #timeoutMs: number;
  readonly #ended = new AbortController();
  readonly #signal: AbortSignal;
  #holders = 1;
  #server: Identity["server"];

  constructor(endpoint: string, { timeoutMs, dial, ...user }: Access, signal: AbortSignal) {
    this.#timeoutMs = timeoutMs;
    this.#signal = AbortSignal.any([signal, this.#ended.signal]);
    let dials = 0;
    this.#client = new Client({
      ...LONG_LIVED_CLIENT,
      ...user,
      endpoints: [endpoint],
      lookUp: undefined,
      attemptsMax: 1,
      dialTimeoutMs: timeoutMs,
      dial: (...args) =>
        dials++ === 0 ? dial(...args) : Promise.reject(new Error("the member is stopping")),
      onConnection: (event) => "reason" in event && this.#ended.abort(new Error(event.reason)),
    });
  }

  /** Yields the member's responses. The stream has no normal end: it ends only by throwing. */
  async *entries(request: api.EntriesRequest): AsyncGenerator<Batch, never> {
    const silent = (): Error => new Error("the member does not show that it is up to date");
    const stream = await this.#open(this.#client.stream(backup.entries), request);
    let settings: api.ReplaySettings | undefined;
    try {
      // Only the time spent waiting for the member counts toward its timeout, not the time that the
      // caller takes to handle a batch.
      for (let leftMs = this.#timeoutMs; ; ) {
        const deadline = Deadline.in(leftMs);
        const response = await this.#wait(stream.next(), deadline, silent);
        if (response === undefined) throw new Error("the member has ended the stream");
        const { header, revision, confirmedIndex, directoryId: directory } = response;
        if (DIRECTORY_ID.test(directory))
          this.#server = { member: header.memberId.toString(16), directory };
        leftMs = confirmedIndex > 0 ? this.#timeoutMs : deadline.remainingMs!;
        settings ??= present(response.settings, backup.entries, "its settings");
        const entries = entriesOf(response);
        yield { clusterId: header.clusterId, settings, entries, revision, confirmedIndex };
      }
    } finally {
      stream.cancel();
    }
  }

  /**
   * Makes a linearizable read, which the member answers only once it has applied all acknowledged
   * writes. Resolves to the id of the cluster.
   */
  async caughtUp(): Promise<bigint> {
    const read = this.#client.call(kv.range, { key: Uint8Array.of(0), countOnly: true });
    return (await this.#wait(read, Deadline.in(this.#timeoutMs))).header.clusterId;
  }

  /**
   * Fetches a snapshot into a file in `directory`. The connection stays open until the snapshot has
   * arrived, even if `close` is called earlier.
   */
  async snapshot(directory: string): Promise<SnapshotFile> {
    this.#holders++;
    const file = await fetchSnapshot(this.#snapshotPieces(), directory).finally(() => this.close());
    return { ...file, identity: { ...file.identity, server: this.#server } };
  }

  close(): void {
    if (--this.#holders > 0) return;
    this.#ended.abort(new Error("the connection was closed"));
    this.#client.close();
  }

  /** Yields the snapshot in pieces. The last piece is the SHA-256 of all earlier pieces. */
  async *#snapshotPieces(): AsyncGenerator<Uint8Array, void> {
    const stream = await this.#open(this.#client.stream(maintenance.snapshot), {});
    try {
      for (;;) {
        const piece = await this.#wait(stream.next(), Deadline.in(SNAPSHOT_SILENCE_MS));
        if (piece === undefined) return;
        yield piece.blob;
      }
    } finally {
      stream.cancel();
    }
  }

  async #open<S extends MessageStream<unknown, unknown>>(
    opening: Promise<S>,
    request: Parameters<S["send"]>[0],
  ): Promise<S> {
    const stream = await this.#wait(opening, Deadline.in(this.#timeoutMs));
    stream.send(request);
    stream.end();
    return stream;
  }

  async #wait<T>(work: Promise<T>, deadline: Deadline, late = noAnswer): Promise<T> {
    try {
      return await within(work, { deadline, signal: this.#signal }, late);
    } catch (error) {
      this.#signal.throwIfAborted();
      throw error;
    }
  }
}

const noAnswer = (): Error => new Error("the member does not answer in time");

/** What the error of a call of `Link` means for the backup. */
export function failureOf(error: Error): Failure {
  if (!(error instanceof StatusError)) return { kind: "failed", text: systemErrorText(error) };
  if (error.code === CODE.unimplemented) return { kind: "no-log", text: error.message };
  if (error.code === CODE.outOfRange) return { kind: "log-lost", text: error.message };
  const denials = ["authFailed", "permissionDenied", "userEmpty"] as const;
  const kind = denials.some((name) => error.is(name)) ? "denied" : "failed";
  return { kind, text: describeError(error) };
}

function entriesOf(response: api.EntriesResponse): Batch["entries"] {
  try {
    return unpackEntries(response.entries);
  } catch (error) {
    return throwUndecodable(backup.entries, error);
  }
}
