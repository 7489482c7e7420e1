/**
 * The layers of `src/`, their modules, and the imports of each. docs/ARCHITECTURE.md explains them.
 */

export type Kind = "pure" | "ported" | "edge";

interface Row {
  readonly kind: Kind;
  /**
   * Names of modules, with spaces between them; "*" is every module that stands earlier in the
   * table.
   */
  readonly imports: string;
  /** Modules of which types may be imported, but no code. */
  readonly types?: string;
  /**
   * Subfolders in order: each may import those before it. "." stands for the files beside the
   * folders. What is not in the list may import all folders, and all folders may import it.
   */
  readonly folders?: string;
}

/** Layers and modules from the bottom up: no module may import one that stands later. */
const LAYERS: Readonly<Record<string, Readonly<Record<string, Row>>>> = {
  common: {
    base: { kind: "pure", imports: "" },
    timers: { kind: "edge", imports: "base" },
    system: { kind: "edge", imports: "timers" },
    files: { kind: "edge", imports: "base timers system" },
    observe: { kind: "edge", imports: "base timers system files" },
    "command-line": { kind: "edge", imports: "base timers system" },
    points: { kind: "edge", imports: "base" },
  },
  wire: {
    proto: { kind: "pure", imports: "base" },
    http1: { kind: "pure", imports: "base" },
    http2: { kind: "pure", imports: "base" },
    grpc: { kind: "pure", imports: "base proto http2" },
    dns: { kind: "pure", imports: "base" },
    sockets: { kind: "edge", imports: "base timers system files dns" },
    x509: { kind: "edge", imports: "base" },
    tls: { kind: "edge", imports: "base timers system files sockets x509" },
    "key-files": { kind: "pure", imports: "base" },
    properties: { kind: "pure", imports: "base", types: "key-files" },
    policy: { kind: "pure", imports: "base proto" },
    "settings-files": { kind: "pure", imports: "base key-files properties", types: "policy" },
  },
  client: {
    core: {
      kind: "edge",
      imports: "base timers proto http2 grpc sockets tls policy",
      folders: "calls channel .",
    },
    recipes: { kind: "edge", imports: "base timers proto core" },
    history: { kind: "edge", imports: "base timers points proto core recipes" },
    transfer: {
      kind: "edge",
      imports: "base timers proto properties policy core recipes history",
      types: "key-files",
    },
    directory: { kind: "edge", imports: "base timers files proto sockets policy core recipes" },
    rollouts: { kind: "edge", imports: "base timers proto core recipes history transfer" },
    deploys: { kind: "edge", imports: "base timers proto core recipes history transfer rollouts" },
    permissions: { kind: "edge", imports: "base proto core" },
    doctor: { kind: "edge", imports: "base timers proto x509 policy core history rollouts" },
    policies: { kind: "edge", imports: "base timers proto policy core history doctor" },
    sdk: {
      kind: "edge",
      imports:
        "base timers files points proto sockets tls policy core recipes history directory permissions policies",
    },
  },
  storage: {
    wal: { kind: "pure", imports: "base proto" },
    bolt: { kind: "pure", imports: "base" },
    mvcc: {
      kind: "pure",
      imports: "base proto bolt",
      folders: "records key-index range compaction watch",
    },
    disk: { kind: "edge", imports: "base timers system files proto wal bolt" },
    "object-store": { kind: "edge", imports: "base timers system files command-line sockets tls" },
    archive: { kind: "edge", imports: "base files command-line proto object-store" },
  },
  state: {
    lease: { kind: "pure", imports: "base proto bolt" },
    auth: { kind: "pure", imports: "base proto bolt" },
    cluster: { kind: "pure", imports: "base proto bolt" },
    "member-list": { kind: "pure", imports: "base cluster" },
    "member-ids": { kind: "edge", imports: "" },
    times: { kind: "pure", imports: "base proto bolt mvcc" },
    holdings: { kind: "pure", imports: "base proto policy bolt mvcc lease auth times" },
    apply: { kind: "pure", imports: "base proto bolt mvcc lease auth cluster times holdings" },
  },
  consensus: {
    raft: { kind: "pure", imports: "base proto" },
    member: { kind: "ported", imports: "base proto bolt mvcc lease cluster times apply raft" },
    peer: { kind: "edge", imports: "base timers proto http1 sockets tls", types: "member" },
  },
  server: {
    api: {
      kind: "ported",
      imports: "base proto grpc policy mvcc lease auth cluster times holdings apply member",
    },
    "grpc-and-json": {
      kind: "edge",
      imports: "base timers proto http1 http2 grpc sockets tls api",
    },
    credentials: { kind: "edge", imports: "base timers system files proto x509 tls", types: "api" },
    schemas: {
      kind: "edge",
      imports: "base timers system key-files policy settings-files",
      types: "api",
    },
    tracing: {
      kind: "edge",
      imports: "base timers proto grpc sockets tls core",
      types: "files observe",
    },
    config: {
      kind: "edge",
      imports: "base files observe command-line sockets tls",
      types: "tracing",
    },
    process: {
      kind: "edge",
      imports: "base timers observe command-line sockets wal disk config",
      types: "member api",
    },
    "http-api": {
      kind: "edge",
      imports:
        "base timers points proto http1 grpc properties policy core recipes history directory policies grpc-and-json process",
      types: "key-files",
      folders: "backends calls handlers",
    },
    bootstrap: { kind: "edge", imports: "*" },
    restore: {
      kind: "edge",
      imports: "base command-line proto sockets wal bolt mvcc disk cluster member-ids times apply",
    },
    replay: { kind: "edge", imports: "base files proto bolt mvcc disk cluster apply" },
    "data-dir": { kind: "edge", imports: "*" },
    "members-file": { kind: "edge", imports: "*" },
    monitoring: { kind: "edge", imports: "*" },
    serve: { kind: "edge", imports: "*" },
    embedded: { kind: "edge", imports: "*" },
  },
  apps: {
    shared: {
      kind: "edge",
      imports: "base timers system observe command-line sockets process",
      types: "tls",
    },
    "dns-server": {
      kind: "edge",
      imports: "base timers observe dns sockets x509 directory shared",
    },
    language: {
      kind: "edge",
      imports: "base timers command-line key-files recipes directory",
      folders: "liquid .",
    },
    targets: { kind: "edge", imports: "base timers system files" },
    programs: { kind: "edge", imports: "base timers observe shared", types: "rollouts" },
    templates: {
      kind: "edge",
      imports:
        "base timers system files observe command-line proto core recipes directory rollouts shared language targets programs",
    },
    "tcp-gateway": {
      kind: "edge",
      imports: "base timers observe command-line sockets core process serve shared",
    },
    "grpc-proxy": { kind: "edge", imports: "*", folders: ". start" },
    backup: { kind: "edge", imports: "*", folders: "steps ." },
    agent: { kind: "edge", imports: "*" },
    console: { kind: "edge", imports: "*", folders: "access load api jobs ." },
    "console-loader": { kind: "edge", imports: "base", types: "console" },
    "console-ui": {
      kind: "edge",
      imports: "base key-files properties policy settings-files",
      types: "console",
    },
  },
  commands: {
    quord: { kind: "edge", imports: "*" },
    keys: { kind: "edge", imports: "base command-line proto" },
    changes: { kind: "edge", imports: "base command-line points proto history keys" },
    quordutl: {
      kind: "edge",
      imports:
        "base timers system files points command-line proto sockets x509 tls key-files core history transfer wal bolt mvcc disk object-store archive cluster member-list member-ids times apply peer config process bootstrap data-dir members-file restore replay keys changes",
    },
    quordctl: {
      kind: "edge",
      imports:
        "base timers system files command-line points proto sockets x509 tls key-files properties settings-files policy core recipes history transfer directory rollouts deploys permissions doctor policies archive console-loader keys changes quordutl",
      folders: "printers people top replace program rollback deploy apply mirror commands",
    },
  },
};

export interface Module {
  readonly name: string;
  /** The module's folder, from the root of the checkout. */
  readonly path: string;
  readonly kind: Kind;
  readonly imports: readonly string[];
  readonly types: readonly string[];
  readonly folders: readonly string[];
}

const words = (text = ""): string[] => text.match(/\S+/g) ?? [];

/** All modules, from the bottom up. */
export const MODULES: readonly Module[] = Object.entries(LAYERS)
  .flatMap(([layer, modules]) =>
    Object.entries(modules).map(([name, row]) => ({ layer, name, row })),
  )
  .map(({ layer, name, row }, at, all) => ({
    name,
    path: `src/${layer}/${name}`,
    kind: row.kind,
    imports: row.imports === "*" ? all.slice(0, at).map((one) => one.name) : words(row.imports),
    types: words(row.types),
    folders: words(row.folders),
  }));

/** The module of a file, by its path from the root of the checkout. */
export function moduleOf(path: string): Module | undefined {
  return MODULES.find((module) => path.startsWith(`${module.path}/`));
}
