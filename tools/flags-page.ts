/** Makes the text of docs/reference/flags.md from the table that `quord --help` prints, too. */
import {
  FLAG_GROUPS,
  FLAGS,
  type Flag,
  type FlagName,
  type Kind,
} from "../src/server/config/flag-table.ts";

const HEAD = `# Flags of a member

<!-- \`npm run reference\` writes this page from src/server/config/flag-table.ts. -->

These are all flags of \`quord\`, the server. They are the flags of etcd 3.7, except those marked as
quord's own. [The guide to a cluster](../guides/cluster.md) and
[the checklist](../guides/production.md) show the few that you need. Flags that only older releases
of etcd had are in [Moving from etcd](../guides/moving.md#flags-of-etcd-32-to-36).
The other programs list their flags with \`--help\`, as in \`quord backup --help\`.

## Three ways to set a flag

| way | example | rule |
| --- | --- | --- |
| command line | \`--data-dir /srv/quord\` | A switch is on when it is named, and off with \`=false\`: \`--pre-vote=false\`. |
| environment | \`ETCD_DATA_DIR=/srv/quord\` | The name is \`ETCD_\` and the flag in capitals, with \`_\` for \`-\`; only \`--certs\` has \`QUORD_CERTS\`, which yields to its flag. A member refuses to start if both a flag and its variable are set. |
| YAML or JSON file | \`data-dir: /srv/quord\` | With \`--config-file\`, the member ignores other flags and variables, except that it refuses \`--max-cluster-version\`. The file has etcd's format, in which the settings for TLS are under \`client-transport-security\` and \`peer-transport-security\`. |

A member reads its settings only when it starts.
A duration is written as \`100ms\`, \`5s\` or \`1h30m\`. A list has commas between its items.`;

const TYPES: Readonly<Record<Kind, string>> = {
  string: "text",
  bool: "switch",
  uint: "number",
  uint64: "number",
  uint32: "number",
  int: "number",
  int64: "number",
  duration: "duration",
  urls: "list of URLs",
  "urls or *": "list of URLs",
  strings: "list",
  gates: "list",
  choice: "text",
  choices: "text",
  ignored: "text",
};

/** The flags of etcd that act differently. quord's own flags say so in their help texts. */
const DIFFERENCES: Readonly<Partial<Record<FlagName, string>>> = {
  "socket-reuse-port": "It is refused on macOS, where Node.js lacks it.",
  "discovery-fallback": "`proxy`, the default of etcd 3.5, gets a warning.",
  cors: "Requests from other origins [get 403](http.md#browsers).",
  "client-cert-file": "It is only checked: the JSON gateway needs no connection to its own member.",
  "client-key-file": "It is only checked, too.",
  "memory-mlock": "It gets a warning, because Node.js maps no files.",
  "backend-bbolt-freelist-type": "It has no effect: the list in the file is the same for both.",
  "socket-reuse-address": "It is always on in Node.js.",
  "unsafe-no-fsync": "It gets a warning, and the log is always synced.",
};

export function flagsPage(): string {
  const sections = Object.entries(FLAG_GROUPS).map(([heading, flags]) => {
    const rows = Object.entries(flags).map(([name, flag]) => row(name, flag));
    const table = ["| flag | type | default | meaning |", "| --- | --- | --- | --- |", ...rows];
    return `## ${heading}\n\n${table.join("\n")}`;
  });
  return `${[HEAD, ...sections, differences()].join("\n\n")}\n`;
}

function differences(): string {
  const rows = Object.entries(DIFFERENCES).map(([name, text]) => `| \`--${name}\` | ${text} |`);
  const ignored = Object.entries(FLAGS)
    .filter(([, flag]) => flag.kind === "ignored")
    .map(([name]) => `\`--${name}\``);
  return [
    "## Differences from etcd",
    ["| flag | in quord |", "| --- | --- |", ...rows].join("\n"),
    `These are accepted and ignored, as in etcd: ${ignored.join(", ")}.`,
  ].join("\n\n");
}

function row(name: string, flag: Flag): string {
  const value = flag.default === "" ? "none" : `\`${flag.default}\``;
  const help = flag.help.replaceAll(/--[a-z-]+|\*/g, "`$&`");
  const meaning = flag.deprecated === undefined ? help : `${help} (deprecated)`;
  return `| \`--${name}\` | ${TYPES[flag.kind]} | ${value} | ${meaning} |`;
}
