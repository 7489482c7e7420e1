/** The rooms of `src/`: who may import whom. docs/ARCHITECTURE.md explains this table. */

export type Kind = "pure" | "ported" | "edge";

export interface Room {
  readonly kind: Kind;
  readonly imports: readonly string[] | "all";
  /** Rooms of which types may be imported, but no code. */
  readonly types?: readonly string[];
  /**
   * Subfolders in order: each may import those before it. "." stands for the files beside the
   * folders. What is not in the list may import all folders, and all folders may import it.
   */
  readonly folders?: readonly string[];
}

export const ROOMS: Readonly<Record<string, Room>> = {
  base: { kind: "pure", imports: [] },
  proto: { kind: "pure", imports: ["base"] },
  h1: { kind: "pure", imports: ["base"] },
  h2: { kind: "pure", imports: ["base"] },
  grpc: { kind: "pure", imports: ["base", "proto", "h2"] },
  raft: { kind: "pure", imports: ["base", "proto"] },
  wal: { kind: "pure", imports: ["base", "proto"] },
  bolt: { kind: "pure", imports: ["base"] },
  mvcc: {
    kind: "pure",
    imports: ["base", "proto", "bolt"],
    folders: ["records", "key-index", "range", "compaction", "watch"],
  },
  lease: { kind: "pure", imports: ["base", "proto", "bolt"] },
  cluster: { kind: "pure", imports: ["base", "proto", "bolt"] },
  auth: { kind: "pure", imports: ["base", "proto", "bolt"] },
  apply: { kind: "pure", imports: ["base", "proto", "bolt", "mvcc", "lease", "cluster", "auth"] },
  member: {
    kind: "ported",
    imports: ["base", "proto", "raft", "bolt", "apply", "mvcc", "lease", "cluster"],
  },
  rpc: {
    kind: "ported",
    imports: ["base", "proto", "grpc", "member", "apply", "mvcc", "lease", "cluster", "auth"],
  },
  timers: { kind: "edge", imports: ["base"] },
  disk: {
    kind: "edge",
    imports: ["base", "timers", "proto", "wal", "bolt"],
    types: ["member", "raft"],
  },
  x509: { kind: "edge", imports: ["base"] },
  net: { kind: "edge", imports: ["base", "timers", "x509"] },
  peer: { kind: "edge", imports: ["base", "timers", "proto", "net"], types: ["member"] },
  http: { kind: "edge", imports: ["base", "timers", "proto", "h1", "h2", "grpc", "rpc", "net"] },
  client: { kind: "edge", imports: ["base", "timers", "proto", "h2", "grpc", "net"] },
  observe: { kind: "edge", imports: ["base", "disk", "timers"] },
  tracing: {
    kind: "edge",
    imports: ["base", "timers", "proto", "grpc", "client"],
    types: ["observe"],
  },
  proxy: {
    kind: "edge",
    imports: ["base", "timers", "proto", "grpc", "rpc", "net", "http", "client"],
    types: ["observe"],
  },
  sdk: { kind: "edge", imports: ["base", "timers", "proto", "net", "client"] },
  keys: { kind: "edge", imports: ["base", "timers"] },
  credentials: { kind: "edge", imports: ["base", "timers", "proto", "net"], types: ["rpc"] },
  cli: { kind: "edge", imports: ["base", "timers"] },
  ctl: {
    kind: "edge",
    imports: ["base", "timers", "proto", "net", "client", "cli", "utl"],
    folders: ["printers", "top", "commands"],
  },
  utl: {
    kind: "edge",
    imports: [
      "base",
      "timers",
      "proto",
      "net",
      "wal",
      "bolt",
      "mvcc",
      "cluster",
      "apply",
      "disk",
      "keys",
      "cli",
    ],
  },
  server: {
    kind: "edge",
    imports: "all",
    folders: ["config", "machine", "bootstrap", "directory", "status", "dev", "."],
  },
  testing: { kind: "edge", imports: "all" },
};
