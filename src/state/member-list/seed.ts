/** Whether a member without data may begin the cluster with a restore. */
import { isSameList, votingLines } from "./list.ts";
import { answerOf } from "./report.ts";
import type { Survey } from "./standby.ts";
import { type Wait, waits } from "./waits.ts";

export type SeedStep =
  | { readonly kind: "restore" }
  | { readonly kind: "skip"; readonly reason: string }
  | { readonly kind: "wait"; readonly wait: Wait };

/**
 * One member restores, and the others join it, so all get the same state. It is the last voter,
 * because Kubernetes gives new settings to the last pod first. As for founding, all other voters
 * must say that they are empty and have the same list, and no replica may answer with data. The
 * member's own answer is not needed.
 */
export function decideSeed({ name, list, answers }: Survey): SeedStep {
  const voters = votingLines(list);
  const seeder = voters.at(-1)!.name;
  if (name !== seeder) return { kind: "skip", reason: `that is the task of ${seeder}` };
  const holder = list.find((line) => {
    const { state } = answerOf(line, answers);
    return line.name !== name && state !== "silent" && state !== "empty";
  });
  if (holder !== undefined) return { kind: "skip", reason: `${holder.name} has data` };
  const others = voters.slice(0, -1);
  const reports = others
    .map((line) => answerOf(line, answers))
    .filter((one) => one.state !== "silent");
  if (reports.length < others.length)
    return { kind: "wait", wait: waits.founders(others, answers) };
  const differing = reports.filter((one) => !isSameList(one.list, list)).map((one) => one.name);
  if (differing.length > 0) return { kind: "wait", wait: waits.otherLists(differing) };
  return { kind: "restore" };
}
