import { open, rename, rm, stat } from "node:fs/promises";
import {
  endsWithDigest,
  errnoText,
  formatDuration,
  formatBytes,
  spareMemory,
} from "../../../common/base/index.ts";
import {
  type Command,
  EXIT,
  Exit,
  lazy,
  type Progress,
} from "../../../common/command-line/index.ts";
import { BlockWriter, fileSink, syncFolderOf } from "../../../common/files/index.ts";
import { retryWhileInUse } from "../../../common/system/index.ts";
import type { api } from "../../../wire/proto/index.ts";
import type { Client, Deadline, MessageStream } from "../../../client/core/index.ts";
import type { Ctl } from "../ctl.ts";
import { badArgs, define, defineSub } from "../define.ts";
import type { LogEntry } from "../log-line.ts";

/** The file is synced in small steps, because the log of a member may be on the same disk. */
const SYNC_BYTES = 8 * 1024 * 1024;

const save = defineSub({
  use: "save <filename>",
  short: "Save a backup of one server's data to a file",
  long: `
Give exactly one server in --endpoints. "quordutl snapshot restore" makes a data
directory out of the file. The filename - means standard output.`,
  example: "quordctl snapshot save backup.db",
  run: async ({ args, context: ctl }) => {
    if (args.length !== 1) badArgs("snapshot save expects one argument <filename>");
    const path = args[0]!;
    const isPiped = path === "-" || path === "/dev/stdout";
    if (isPiped && ctl.io.stdout.isTTY === true)
      badArgs("a snapshot is binary: redirect the output, and give kubectl exec no -t");
    const endpoints = await ctl.endpoints();
    const { Deadline } = await import("../../../client/core/index.ts");
    // A snapshot has a deadline only if `--command-timeout` is given.
    const deadline = ctl.given("command-timeout")
      ? Deadline.in(ctl.flags["command-timeout"])
      : Deadline.never;
    if (endpoints.length !== 1) {
      const list = endpoints.join(" ");
      refuse(`snapshot must be requested to one selected node, not multiple [${list}]`);
    }
    const status = EXIT.interrupted;
    const client = await ctl.connect(endpoints, { logger: "client", status });
    const download = new Download(ctl, client, deadline, endpoints[0]!);
    if (isPiped) return download.print();
    const version = await download.saveTo(path);
    ctl.out(`Snapshot saved at ${path}\n`);
    if (version !== "") ctl.out(`Server version ${version}\n`);
  },
});

function refuse(message: string): never {
  throw new Exit(EXIT.interrupted, message);
}

type Snapshot = MessageStream<api.SnapshotRequest, api.SnapshotResponse>;

interface File {
  readonly path: string;
  /** The bytes then belong to the file. */
  write(bytes: Uint8Array): Promise<void>;
  flush?(): Promise<void>;
  sync?(): Promise<void>;
}

/** Downloads one snapshot. A file gets its name only when it is complete and synced. */
class Download {
  readonly #ctl: Ctl;
  readonly #client: Client;
  readonly #deadline: Deadline;
  readonly #endpoint: string;
  #progress: Progress | undefined;

  constructor(ctl: Ctl, client: Client, deadline: Deadline, endpoint: string) {
    this.#ctl = ctl;
    this.#client = client;
    this.#deadline = deadline;
    this.#endpoint = endpoint;
  }

  /**
   * Saves the snapshot at `path`, and returns its storage version, which is "" from servers before
   * 3.6. After a failure it removes the temporary file and throws.
   */
  async saveTo(path: string): Promise<string> {
    const partPath = `${path}.part`;
    const found = await stat(path).catch(() => undefined);
    // Devices are refused. etcdctl, run as root, would replace even /dev/null by its file.
    if (found !== undefined && !found.isFile() && !found.isDirectory()) {
      refuse(`could not open ${path} (it is a device or a socket, and would be replaced)`);
    }
    const handle = await open(partPath, "w", 0o600).catch((error: NodeJS.ErrnoException) =>
      refuse(`could not open ${partPath} (open ${partPath}: ${errnoText(error)})`),
    );
    this.#log({ caller: SAVE(83), msg: "created temporary db file", fields: { path: partPath } });
    const writer = new BlockWriter(fileSink(handle), { syncBytes: SYNC_BYTES });
    const file: File = {
      path: partPath,
      write: (bytes) => writer.write(bytes).then(() => spareMemory.give(bytes)),
      flush: () => writer.flush(),
      sync: () => handle.sync(),
    };
    try {
      const version = await this.#fetch(file).finally(() => {
        this.#progress?.clear();
        return handle.close();
      });
      await this.#rename(partPath, path);
      return version;
    } catch (error) {
      await rm(partPath, { force: true }).catch(() => {});
      throw error;
    }
  }

  /** Writes the snapshot to standard output, at the pace of its reader. Throws if it breaks off. */
  async print(): Promise<void> {
    const write = async (bytes: Uint8Array): Promise<void> => {
      this.#ctl.out(bytes);
      await this.#ctl.io.stdout.flushed?.();
    };
    await this.#fetch({ path: "/dev/stdout", write }).finally(() => this.#progress?.clear());
  }

  async #rename(partPath: string, path: string): Promise<void> {
    await retryWhileInUse(() => rename(partPath, path)).catch((error: NodeJS.ErrnoException) => {
      const why = error.code === "EISDIR" ? "file exists" : errnoText(error);
      refuse(`could not rename ${partPath} to ${path} (rename ${partPath} ${path}: ${why})`);
    });
    await syncFolderOf(path).catch((error: NodeJS.ErrnoException) => {
      refuse(`could not fsync snapshot: ${errnoText(error)}`);
    });
    this.#log({ caller: SAVE(121), msg: "saved", fields: { path } });
  }

  async #fetch(file: File): Promise<string> {
    const started = performance.now();
    const stream = await this.#open();
    this.#log({ logger: "client", caller: CLIENT(236), msg: OPENED });
    const first = await this.#first(stream);
    const endpoint = this.#endpoint;
    this.#log({ caller: SAVE(96), msg: "fetching snapshot", fields: { endpoint } });
    const bytes = await this.#copy(stream, first, file);
    // The file consists of whole sectors, followed by a digest of 32 bytes.
    if (!endsWithDigest(bytes)) {
      refuse(`sha256 checksum not found [bytes: ${bytes}]`);
    }
    await file.sync?.().catch((error: NodeJS.ErrnoException) => {
      refuse(`could not fsync snapshot: ${errnoText(error)}`);
    });
    const size = formatBytes(bytes);
    const took = formatDuration(performance.now() - started);
    const fields = { endpoint, size, took, "etcd-version": first.version };
    this.#log({ caller: SAVE(111), msg: "fetched snapshot", fields });
    return first.version;
  }

  async #open(): Promise<Snapshot> {
    const { describeError, maintenance, StatusError } = await import(
      "../../../client/core/index.ts"
    );
    try {
      const stream = await this.#client.stream(maintenance.snapshot, { deadline: this.#deadline });
      stream.send({});
      stream.end();
      return stream;
    } catch (error) {
      if (!(error instanceof StatusError)) throw error;
      const caller = "v3@v3.7.3/retry_interceptor.go:134";
      const msg = "streamer failed to create ClientStream";
      this.#log({
        level: "error",
        logger: "client",
        caller,
        msg,
        fields: { error: error.withCode },
      });
      return refuse(describeError(error, this.#deadline));
    }
  }

  async #first(stream: Snapshot): Promise<api.SnapshotResponse> {
    const { StatusError } = await import("../../../client/core/index.ts");
    try {
      const first = stream.next();
      this.#ctl.narrator?.noteWait(first, "Waiting for the server to begin the snapshot.");
      return (await first) ?? refuse("EOF");
    } catch (error) {
      if (!(error instanceof StatusError)) throw error;
      this.#logBroken(error.withCode);
      return refuse(error.withCode);
    }
  }

  /**
   * Writes `first` and the rest of the stream to the file, and returns the number of bytes written.
   */
  async #copy(stream: Snapshot, first: api.SnapshotResponse, file: File): Promise<number> {
    const { describeError, StatusError } = await import("../../../client/core/index.ts");
    const total = first.remainingBytes + first.blob.length;
    this.#progress = this.#ctl.progress("snapshot", total);
    let bytes = 0;
    try {
      let piece: api.SnapshotResponse | undefined = first;
      for (; piece !== undefined; piece = await stream.next()) {
        await file.write(piece.blob);
        bytes += piece.blob.length;
        this.#progress.update(bytes);
      }
      await file.flush?.();
    } catch (error) {
      if (error instanceof StatusError) this.#logBroken(error.withCode);
      const why =
        error instanceof StatusError
          ? describeError(error, this.#deadline)
          : `write ${file.path}: ${errnoText(error as NodeJS.ErrnoException)}`;
      return refuse(`could not write snapshot: ${why}`);
    }
    this.#log({ logger: "client", caller: CLIENT(302), msg: "completed snapshot read; closing" });
    return bytes;
  }

  #logBroken(error: string): void {
    const msg = "failed to receive from snapshot stream; closing";
    this.#log({ level: "warn", logger: "client", caller: CLIENT(304), msg, fields: { error } });
  }

  #log(entry: Omit<LogEntry, "level"> & { readonly level?: LogEntry["level"] }): void {
    this.#progress?.clear();
    this.#ctl.log({ level: "info", ...entry });
  }
}

const OPENED = "opened snapshot stream; downloading";

/** The source positions that etcd's client prints as `caller` in these log lines. */
const SAVE = (line: number) => `snapshot/v3_snapshot.go:${line}`;
const CLIENT = (line: number) => `v3@v3.7.3/maintenance.go:${line}`;

/**
 * Defines a subcommand that etcdctl had up to 3.5. It prints a deprecation notice, and runs the
 * command that quordutl exports as `exported`.
 */
function borrowed(name: string, exported: "restore" | "statusOf35", short: string): Command<Ctl> {
  const command = lazy<Ctl>(name, short, async () => {
    const { [exported]: lent, globalFlags, Utl } = await import("../../quordutl/index.ts");
    const { commands: _commands, load: _load, run, ...help } = lent;
    return {
      ...help,
      run: ({ context: ctl, ...call }, flags) => {
        ctl.err(`Deprecated: Use \`quordutl snapshot ${name}\` instead.\n\n`);
        const utl = new Utl(
          { timeout: globalFlags.timeout.fallback, "write-out": ctl.format },
          ctl.io,
          ctl.env,
          { isForPerson: ctl.narrator !== undefined },
        );
        return run!({ ...call, context: utl }, flags);
      },
    };
  });
  return { ...command, isExtra: true };
}

export const snapshot = define({
  use: "snapshot <subcommand>",
  commands: [
    borrowed("restore", "restore", "Make a data directory out of a backup"),
    save,
    borrowed("status", "statusOf35", "Check a backup, and show what it holds"),
  ],
});
