/** The subcommands and flags that only quord's tools have. `extras.test.ts` checks the lists. */

export type Tool = "ctl" | "utl";

/** Names by command. "" is the program itself, and "*" is every command. */
export const EXTRAS: Readonly<Record<Tool, Readonly<Record<string, string>>>> = {
  ctl: {
    "*": "--certs",
    "": "apply console deploy diff doctor export history import policy rollback rollout run service top tree usage",
    get: "--at --human",
    "make-mirror": "--dest-certs --once --prune --skip-leased",
    member: "replace",
    put: "--force --ttl",
    snapshot: "restore status",
  },
  utl: {
    "": "backup certs takeover verify",
    "snapshot restore": "--accept-damage --members-file --new-revision --replay-wal",
  },
};

/** The subcommand or long flag on a line of a help outline, or of candidates for completion. */
export function nameOn(line: string): string {
  return /^ *(?:-\w, )?(\S*)/.exec(line)![1]!;
}

/** Leaves out the lines of a command's outline or candidates that only quord has. */
export function withoutExtras(tool: Tool, command: string, text: string): string {
  const names = new Set(["*", command].flatMap((key) => EXTRAS[tool][key]?.split(" ") ?? []));
  return text
    .split("\n")
    .filter((line) => !names.has(nameOn(line)))
    .join("\n");
}
