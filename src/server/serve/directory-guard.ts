import { randomBytes } from "node:crypto";
import { readFile, unlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { crc32c, SerialQueue, systemErrorText, textToBytes } from "../../common/base/index.ts";
import { nodeFileIo, renameFile, walExists, writeNewFile } from "../../storage/disk/index.ts";
import {
  alreadyServedText,
  type Directories,
  directoriesFromText,
  directoriesToText,
  findTakenTwice,
  idToHex,
  takenTwiceText,
  UNKNOWN_DIRECTORY,
  type Witness,
  withServed,
} from "../../state/cluster/index.ts";
import type { Guard, PeerLogger } from "../../consensus/peer/index.ts";
import { startError } from "../config/index.ts";

/**
 * The file is in the log's directory, so that it is copied, moved and deleted together with the
 * member's votes.
 */
const FILE = "directory-ids";
const UNFINISHED = `${FILE}.tmp`;
/**
 * Holds `1 LENGTH CRC32C` of the file, since one wrong digit would keep a member out. Earlier
 * versions add to the file without knowing this one, so it counts only if the length is right.
 */
const CHECKSUM_FILE = `${FILE}.crc`;

/**
 * The term of the entries that add the founding members. Every elected leader has a higher term.
 */
const FIRST_TERM = 1;

/** Least time between two log lines about refusals. A refused peer asks twenty times a second. */
const LOG_MS = 5000;

/**
 * Keeps what this member knows about data directories (see `state/cluster/directories.ts`) in a
 * file, and judges its peers by it. A file that cannot be read or written only gives a warning:
 * a member that knows less refuses less.
 */
export class DirectoryGuard implements Guard {
  readonly #logger: PeerLogger;
  readonly #refusal = Promise.withResolvers<never>();
  readonly #writes = new SerialQueue();
  #walDir = "";
  #stored: Directories | undefined;
  #hasChecksum = false;
  #known: Witness = { id: 0n, own: UNKNOWN_DIRECTORY, served: new Map() };
  #loggedAt = Number.NEGATIVE_INFINITY;

  constructor(logger: PeerLogger) {
    this.#logger = logger;
    this.#refusal.promise.catch(() => {});
  }

  /** Reads the file. Call this before the log is created: a file without a log is deleted. */
  async read(walDir: string): Promise<void> {
    this.#walDir = walDir;
    try {
      if (!(await walExists(nodeFileIo, walDir))) return await unlink(join(walDir, FILE));
      const bytes = await readFile(join(walDir, FILE));
      const checksum = await readFile(join(walDir, CHECKSUM_FILE), "utf8").catch(() => "");
      this.#hasChecksum = checksum.startsWith(`1 ${bytes.length} `);
      if (this.#hasChecksum && checksum !== checksumOf(bytes)) throw new Error("it is damaged");
      this.#stored = directoriesFromText(bytes.toString());
      if (this.#stored === undefined) throw new Error("it is damaged, or of a later version");
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") this.#warn("read", error);
    }
  }

  /** Gives the directory an id if it has none. `term` is that of the log before the member starts. */
  async begin(id: bigint, term: number): Promise<void> {
    const own = term > FIRST_TERM ? UNKNOWN_DIRECTORY : randomBytes(8).toString("hex");
    this.#known = { id, own, served: new Map(), ...this.#stored };
    if (this.#stored === undefined || !this.#hasChecksum) await this.#save();
  }

  /**
   * Rejects with FlagError if, before this member serves, a peer shows that this member's id has
   * already served on another directory.
   */
  get refused(): Promise<never> {
    return this.#refusal.promise;
  }

  /**
   * Records that this member serves on this directory. Returns whether that was not yet recorded.
   */
  noteServing(): boolean {
    return this.#remember(this.#known.id, this.#known.own);
  }

  /** Undefined for a directory that was in use before it got an id. */
  get directoryId(): string | undefined {
    return this.#known.own === UNKNOWN_DIRECTORY ? undefined : this.#known.own;
  }

  get text(): string {
    return directoriesToText(this.#known);
  }

  refusalOf(
    id: bigint,
    text: string,
    { isPeer }: { readonly isPeer: boolean },
  ): string | undefined {
    const reported = directoriesFromText(text);
    if (reported === undefined) return undefined;
    const twice = findTakenTwice(this.#known, { id, ...reported });
    if (twice === undefined) {
      if (isPeer && reported.served.has(id)) this.#remember(id, reported.own);
      return undefined;
    }
    // Only a member that has never served stops itself. One that serves was accepted by a quorum,
    // and a single returning member must not stop it.
    if (twice === this.#known.id && !this.#known.served.has(twice)) {
      this.#refusal.reject(startError(alreadyServedText(twice)));
    }
    const error = takenTwiceText(twice);
    if (performance.now() - this.#loggedAt >= LOG_MS) {
      this.#loggedAt = performance.now();
      const ids = { "local-member-id": idToHex(this.#known.id), "remote-peer-id": idToHex(id) };
      this.#logger.error("refused a peer whose data has another origin", { ...ids, error });
    }
    return error;
  }

  /** Resolves when all that is known is in the file. */
  saved(): Promise<void> {
    return this.#writes.idle();
  }

  #remember(id: bigint, directory: string): boolean {
    const before = this.#known;
    this.#known = withServed(before, id, directory);
    if (this.#known === before) return false;
    void this.#save();
    return true;
  }

  /**
   * Writes the file after earlier writes have ended. There is one write for each member that is
   * recorded.
   */
  #save(): Promise<void> {
    return this.#writes.run(() => this.#write().catch((error) => this.#warn("write", error)));
  }

  async #write(): Promise<void> {
    const directory = this.#walDir;
    const bytes = textToBytes(`${this.text}\n`);
    await writeNewFile(nodeFileIo, join(directory, UNFINISHED), [bytes]);
    await renameFile(nodeFileIo, { directory, from: UNFINISHED, to: FILE });
    // This needs no sync, because the next start replaces a checksum that is lost.
    await writeFile(join(directory, CHECKSUM_FILE), checksumOf(bytes), { mode: 0o600 });
  }

  #warn(doing: "read" | "write", error: unknown): void {
    const fields = { path: join(this.#walDir, FILE), error: systemErrorText(error as Error) };
    this.#logger.warn(`failed to ${doing} the ids of data directories`, fields);
  }
}

const checksumOf = (bytes: Uint8Array): string => `1 ${bytes.length} ${crc32c(0, bytes)}\n`;
