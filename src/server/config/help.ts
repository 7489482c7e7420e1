import { wrap } from "../../common/command-line/index.ts";
import { FLAG_GROUPS, type Flag } from "./flag-table.ts";

/** The ways to call a program of this name; also shown after a mistake in a command line. */
export const hint = (name: string): string => `Usage:

  ${name} [flags]
  ${name} --config-file FILE
  ${name} --version
  ${name} --help
  ${name} preflight [flags]
  ${name} dev --members 3
  ${name} agent --config FILE
  ${name} backup --to DESTINATION
  ${name} gateway start --help
  ${name} grpc-proxy start --help
  ${name} shims DIR
  ${name} completion SHELL
`;

const COLUMNS = 76;

/** What the server can be called with, and every flag with its default. */
export function usage(name: string): string {
  const groups = Object.entries(FLAG_GROUPS).map(
    ([heading, flags]) => `${heading}:\n\n${Object.entries(flags).map(flagText).join("")}`,
  );
  return `\n${about(name)}\n${groups.join("\n")}`;
}

const about = (
  name: string,
): string => `Without flags, ${name} serves clients at 127.0.0.1:2379 and keeps the data in
default.etcd. "${name} dev" starts a cluster on this machine, to try things out.
"${name} preflight" says whether a member of etcd with these flags can move.
"${name} agent" checks services, answers DNS and renders files on any machine.
"${name} shims" makes links named etcd, etcdctl and etcdutl in DIR.

Example:

  ${name} --name m1 --data-dir /tmp/m1 --auto-compaction-retention 8h

A variable sets the same as a flag: ETCD_DATA_DIR is --data-dir. Times are
written as 100ms, 5s or 1h30m. Sizes are in bytes. Lists have commas between
their parts.
`;

function flagText([name, flag]: readonly [string, Flag]): string {
  const lines = wrap(flag.help, COLUMNS).map((line) => `    ${line}\n`);
  return `  --${name} '${flag.default}'\n${lines.join("")}`;
}
