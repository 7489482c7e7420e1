/**
 * Finds out whether another agent on this host writes the same file.
 *
 * The first agent listens on a socket that is named after the file. Each other agent finds the name
 * taken, and stays connected to that socket. So an agent has a connection exactly while there is
 * another one. The name is in no file system, and the kernel ends both name and connections with
 * their process. Nothing is ever sent.
 */
import { createHash } from "node:crypto";
import { connect, createServer, type Server, type Socket } from "node:net";
import { system } from "../../common/system/index.ts";

/** Further connections are closed at once, so their agents notice the others only briefly. */
const OTHERS_MAX = 64;

/** The names that this process listens on. During a SIGHUP, two of its parts may have one file. */
const ownNames = new Set<string>();

/** One agent's claim to one file. It keeps nobody from writing, and never fails. */
export class Claim {
  readonly #onChange: () => void;
  #name: string | undefined;
  /** The socket that listens on the name, or the one that is connected to it. */
  #server: Server | undefined;
  #client: Socket | undefined;
  readonly #others = new Set<Socket>();
  #isClosed = false;

  /** `onChange` is called when `isShared` has changed. */
  constructor(onChange: () => void) {
    this.#onChange = onChange;
  }

  get isShared(): boolean {
    return this.#others.size > 0;
  }

  /**
   * Claims the file of this identity, or none. Call this regularly, since the identity may change,
   * and the agent that listens may end.
   */
  renew(identity: string | undefined): void {
    const name = identity === undefined ? undefined : nameOf(identity);
    if (name !== this.#name) this.#release();
    this.#name = name;
    if (name === undefined || this.#isClosed || this.#client || ownNames.has(name)) return;
    const server = createServer((socket) => this.#add(socket)).unref();
    server.maxConnections = OTHERS_MAX;
    server.on("error", ({ code }: NodeJS.ErrnoException) => {
      // A connection that cannot be accepted does not affect the name.
      if (server.listening || server !== this.#server) return;
      this.#release();
      if (code === "EADDRINUSE") this.#connect(name);
    });
    ownNames.add(name);
    this.#server = server.listen({ path: name, exclusive: true });
  }

  close(): void {
    this.#isClosed = true;
    this.#release();
  }

  #connect(name: string): void {
    const socket = (this.#client = connect({ path: name }).unref());
    socket.on("connect", () => this.#add(socket)).on("error", () => {});
    socket.on("close", () => {
      if (this.#client === socket) this.#client = undefined;
    });
  }

  #add(socket: Socket): void {
    socket.on("error", () => {}).unref();
    socket.resume().on("close", () => {
      this.#others.delete(socket);
      if (this.#others.size === 0 && !this.#isClosed) this.#onChange();
    });
    if (this.#others.add(socket).size === 1) this.#onChange();
  }

  #release(): void {
    if (this.#server !== undefined) ownNames.delete(this.#name!);
    this.#server?.close();
    for (const socket of [this.#client, ...this.#others]) socket?.destroy();
    this.#server = this.#client = undefined;
  }
}

function nameOf(identity: string): string | undefined {
  const hash = createHash("sha256").update(identity).digest("hex");
  return system.socketNamespace && `${system.socketNamespace}quord-target-${hash}`;
}
