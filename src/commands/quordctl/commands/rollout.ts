import { readableText } from "../../../common/base/index.ts";
import { durationFlag, EXIT, Exit, uintFlag } from "../../../common/command-line/index.ts";
import { followRollout, type Rollout } from "../../../client/rollouts/index.ts";
import { badArgs, define, orExit } from "../define.ts";
import type { AnswerView } from "../printers/view.ts";

/** The error names at most this many machines. The list has all. */
const NAMES_SHOWN_MAX = 10;

export const rollout = define({
  use: "rollout [options] <key or prefix>",
  long: `
Lists the machines that report on these keys as current, behind or failed.
Agents report with "report: true", and programs with "run --restart --report".

The exit status is 0 only if at least --min machines report, and all of them
are current and renew their leases. A machine that fails during --wait must
become current, even if it stops. A machine that has been gone for longer than
its lease is not listed, so give --min the number that you expect.

Name the key that you have changed. With a folder, the machines that follow its
other keys count for --min too.`,
  example: `
quordctl rollout shop/application.yaml --min 3 --wait 30s
quordctl rollout shop/application.yaml --min 3 --wait 30s --write-out=json`,
  flags: {
    min: uintFlag("how many machines must report", 1),
    wait: durationFlag("wait this long for all machines to become current", 0),
  },
  run: async ({ args, context: ctl }, { min, wait: waitMs }) => {
    const [name] = args;
    if (args.length !== 1 || !name) return badArgs("rollout needs one key or prefix");
    ctl.requireFormat("simple", "table", "json");
    const client = await ctl.connect(undefined, { isQuiet: true });
    const options = { name, min, waitMs, timeoutMs: ctl.flags["command-timeout"] };
    const found = await orExit(() => followRollout(client, options));
    for (const warning of found.warnings) ctl.err(`Warning: ${oneLine(warning)}\n`);
    ctl.show(viewOf(found));
    if (!found.isComplete) throw new Exit(EXIT.error, oneLine(shortfallOf(found, min)));
  },
});

function viewOf({ isComplete, machines, rows }: Rollout): AnswerView {
  const cells = rows.map((row) => [row.machine, row.state, row.name, row.reason].map(oneLine));
  return {
    simple: (page) => {
      const width = cells.reduce((most, [machine]) => Math.max(most, machine!.length), 0);
      for (const [machine, state, name, reason] of cells) {
        const columns = [machine!.padEnd(width), state!.padEnd(7), name, reason && `(${reason})`];
        page.line(columns.join("  ").trimEnd());
      }
    },
    table: () => ({ header: ["machine", "state", "file or program", "reason"], rows: cells }),
    json: () => ({ complete: isComplete, machines, reports: rows }),
  };
}

function shortfallOf({ machines, rows }: Rollout, min: number): string {
  const late = rows.filter(({ state }) => state !== "current");
  const names = [...new Set(late.map(({ machine }) => machine))];
  const more = names.length > NAMES_SHOWN_MAX ? `, and ${names.length - NAMES_SHOWN_MAX} more` : "";
  const problems = [
    names.length > 0 && `not current: ${names.slice(0, NAMES_SHOWN_MAX).join(", ")}${more}`,
    machines < min && `machines that report: ${machines}, --min: ${min}`,
  ];
  return problems.filter(Boolean).join("; ");
}

const oneLine = (text: string): string => readableText(text).replaceAll("\t", " ");
