/** Turns etcd's text for a failed start into what happened, and what to do about it. */
import {
  type Advice,
  nearestNames,
  shellWord,
  suggestCommands,
} from "../../../common/command-line/index.ts";
import { FLAG_GROUPS } from "../../../server/config/index.ts";

/** The flags that were set, as far as they could be read. */
export type GivenFlags = ReadonlyMap<string, string>;

/** A pattern of etcd's text, and its advice. `part` is the pattern's group, or the whole text. */
type Rule = readonly [RegExp, (part: string, given: GivenFlags) => readonly string[]];

const FLAGS = new Map(Object.values(FLAG_GROUPS).flatMap((group) => Object.entries(group)));
const ALL_FLAGS = "quord --help lists all flags.";

const RULES: readonly Rule[] = [
  [/^flag needs an argument: -(.*)/, describeFlag],
  [/" for (?:flag )?-([\w-]+): /, describeFlag],
  [/" for ETCD_(\w+): /, (name) => describeFlag(name.toLowerCase().replaceAll("_", "-"))],
  [/^unrecognized level/, () => describeFlag("log-level")],
  [/CompactionRetention/, () => ["Write --auto-compaction-retention as 30m or 72h."]],
  [/^conflicting environment variable/, () => ["Unset that variable, or leave out its flag."]],
  [/:(\d+): bind: address already in use/, portInUse],
  [/bind: permission denied/, () => ["Ports below 1024 need root. Choose a higher port."]],
  [
    /bind: cannot assign|^expected IP in URL/,
    () => [
      "The --listen-* flags take an IP address of this machine, or 0.0.0.0 for all of them.",
      "Host names and public addresses belong in the flags with advertise in their names.",
    ],
  ],
  [
    /^--advertise-client-urls is required/,
    (_, given) => [
      "Add the URL at which clients reach this member:",
      `$ --advertise-client-urls ${given.get("listen-client-urls")?.replace("//0.0.0.0", "//HOST") ?? "URL"}`,
    ],
  ],
  [
    /another process is using it/,
    () => ["Another quord or etcd runs on this data. Stop it, or choose another --data-dir."],
  ],
  [/no space left|quota exceeded/, () => ["Free some space on the disk, and start again."]],
  [
    /^(?:cannot access|failed to list) data directory/,
    () => ["Choose a --data-dir that this user may write to, or run quord as its owner."],
  ],
  [/^the members file .* is not valid/, () => ["Each line names a member: m1=https://HOST:2380"]],
  [/file descriptor limit/, () => ["Raise the limit before you start quord: ulimit -n 65536"]],
  [
    /: no such file/,
    (text, given) => [
      `Check the path${flagOf(text, given)}. It is relative to the working directory unless it begins with /.`,
    ],
  ],
  [
    /: (?:permission denied|is a directory)/,
    (text, given) => [`The path${flagOf(text, given)} must be a file that this user may use.`],
  ],
  [
    /must be provided for|cannot listen on TLS/,
    () => ["quordutl certs makes certificates for --certs. For no TLS, write http:// in the URLs."],
  ],
  [/\b(?:tls|x509): /, badCertificate],
  [
    /in the initial cluster configuration|^--initial-(?:cluster|advertise-peer-urls) has/,
    () => [
      "--initial-cluster must list this member as NAME=URL.",
      "NAME is its --name, and URL its --initial-advertise-peer-urls.",
    ],
  ],
  [
    /^cannot fetch cluster info/,
    () => [
      "No other member of --initial-cluster answers. Start them first.",
      "For a new cluster, use --initial-cluster-state new.",
    ],
  ],
  [
    /has already been bootstrapped/,
    () => [
      "The cluster knows this member, but its data directory is empty. Check --data-dir.",
      "If the data is lost, replace the member: quordctl member remove, then member add.",
    ],
  ],
  [
    /member count is unequal|unmatched member/,
    () => ["Run quordctl member add first, and start with the settings that it prints."],
  ],
];

/** Lines for a person: the first says what happened, and the others what to do. */
export function explainFailure(
  text: string,
  given: GivenFlags,
  argv: readonly string[] = [],
): Advice {
  const word = /^"(.*)" is not a valid flag$/.exec(text)?.[1];
  if (word !== undefined) return unknownWord(word);
  const flag = /^flag provided but not defined: -(.*)/s.exec(text)?.[1];
  if (flag !== undefined) {
    const isAddress = /^(p|port|host|bind|addr|address)$/.test(flag);
    const lines = isAddress ? addressAsUrl(argv.join(" ")) : flagsLike(flag);
    return [`quord has no flag --${flag}.`, ...lines, ALL_FLAGS];
  }
  const happened = `quord cannot start: ${text}`.split("\n") as [string, ...string[]];
  for (const [pattern, advise] of RULES) {
    const match = pattern.exec(text);
    if (match !== null) return [...happened, ...advise(match[1] ?? text, given)];
  }
  return [...happened, `${ALL_FLAGS} --log-format json shows the whole log.`];
}

function unknownWord(word: string): Advice {
  const commands = suggestCommands("quord", word);
  const lines: [string, ...string[]] = [`"${word}" is not a command or a flag of quord.`];
  if (commands.includes(`quord ${word}`))
    return [`The command ${word} must stand before all flags.`];
  if (/^(true|false)$/.test(word))
    return [...lines, `Write a switch with =, as in --flag=${word}.`];
  if (/\.(ya?ml|json|conf)$/.test(word)) lines.push(...didYouMean([`--config-file ${word}`]));
  else if (/^(start|serve|server|up)$/.test(word)) lines.push("quord alone starts a member.");
  else lines.push(...(commands.length > 0 ? didYouMean(commands) : flagsLike(word)));
  return [...lines, "quord help lists the commands."];
}

function addressAsUrl(line: string): string[] {
  const [, host, hostPort] =
    /-(?:host|bind|addr|address)[ =](?:\w+:\/\/)?([\w.-]*)(?::(\d+))?/.exec(line) ?? [];
  const port = Number(/-(?:p|port)[ =](\d+)/.exec(line)?.[1] ?? hostPort ?? 2379);
  return [
    "Give the address as a URL:",
    `$ quord ${clientFlags(`http://${host || "localhost"}:${port}`)}`,
    "If another server runs on this machine, also add:",
    `$ ${secondServerFlags(port)}`,
  ];
}

function clientFlags(url: string): string {
  return `--listen-client-urls ${url} --advertise-client-urls ${url.replace("//0.0.0.0", "//HOST")}`;
}

/** With a name of its own, a member derives `--initial-cluster` from its peer URL. */
function secondServerFlags(clientPort: number, dataDir = `port${clientPort}.etcd`): string {
  const [name, peer] = [`port${clientPort}`, `http://localhost:${clientPort + 1}`];
  return `--name ${name} --data-dir ${shellWord(dataDir)} --listen-peer-urls ${peer} --initial-advertise-peer-urls ${peer}`;
}

function flagsLike(typed: string): string[] {
  if (/^endpoints?$/.test(typed)) return ["quord is the server. The client is quordctl."];
  if (typed === "members") return didYouMean(["quord dev --members", "--members-file"]);
  if (/^v$/i.test(typed)) return didYouMean(["--version"]);
  return didYouMean(nearestNames(typed, FLAGS.keys()).map((name) => `--${name}`));
}

function didYouMean(choices: readonly string[]): string[] {
  return choices.length === 0 ? [] : [`Did you mean ${choices.join(" or ")}?`];
}

function describeFlag(name: string): string[] {
  const flag = FLAGS.get(name);
  if (flag === undefined) return [ALL_FLAGS];
  const example = flag.default || (flag.kind.startsWith("urls") ? "http://HOST:PORT" : "");
  return [`--${name}: ${flag.help}.`, ...(example ? [`For example: --${name}=${example}`] : [])];
}

function portInUse(port: string, given: GivenFlags): string[] {
  // The suggested ports must differ from the one that is taken.
  const client = port === "12379" || port === "12380" ? 22_379 : 12_379;
  // The command repeats no other flags, and would serve the user's data without those for TLS.
  const isPlain = [...given.keys()].every((flag) => /^(name|data-dir)$|-urls$/.test(flag));
  return [
    `Another program uses port ${port}, probably a quord or an etcd that runs already.`,
    `Stop it (lsof -i :${port} names it), or start a separate server:`,
    `$ quord ${clientFlags(`http://localhost:${client}`)} \\`,
    `$ ${secondServerFlags(client, isPlain ? given.get("data-dir") : undefined)}`,
  ];
}

function badCertificate(_: string, given: GivenFlags): string[] {
  const files = [...given].filter(([name]) => /(cert|key|ca)-file$|^certs$/.test(name));
  return [
    "A certificate and its key must be PEM files that belong together.",
    ...files.map(([name, path]) => `$ --${name} ${path}`),
  ];
}

/** ` of --flag` for the flag whose path an error names, or nothing. */
function flagOf(text: string, given: GivenFlags): string {
  const name = [...given].find(([, value]) => text.includes(` ${value}: `))?.[0];
  return name === undefined ? "" : ` of --${name}`;
}
