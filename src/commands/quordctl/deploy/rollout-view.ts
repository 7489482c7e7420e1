/** The list of machines, as `rollout` prints it, and `deploy` after an incomplete rollout. */
import type { Rollout } from "../../../client/rollouts/index.ts";
import type { AnswerView } from "../printers/view.ts";
import { namesOf, oneLine } from "./messages.ts";

export function rolloutView({ rows }: Rollout): AnswerView {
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
  };
}

export function rolloutJson({ isComplete, machines, rows }: Rollout): object {
  const reports = rows.map(({ machine, lease, name, state, reason }) => {
    return { machine, lease, name, state, reason };
  });
  return { complete: isComplete, machines, reports };
}

/** Undefined if all listed machines are current. */
export function notCurrent({ rows }: Rollout): string | undefined {
  const late = rows.filter(({ state }) => state !== "current").map(({ machine }) => machine);
  return late.length > 0 ? `not current: ${namesOf([...new Set(late)])}` : undefined;
}
