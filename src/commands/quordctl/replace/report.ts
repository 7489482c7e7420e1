/** What a replacement prints: sentences for people, or a line of JSON for each step. */
import { readableText } from "../../../common/base/index.ts";
import { shellWord } from "../../../common/command-line/index.ts";
import { type Goal, NAME, type ReplaceArgs } from "./goal.ts";
import { NO_ID, type Step } from "./plan.ts";
import { hexId, label, type Member, votersOf } from "./members.ts";

export interface Report {
  readonly text: string;
  readonly json: Readonly<Record<string, unknown>>;
}

/** Describes a step that is done or, with `isDryRun`, would be done. */
export function stepReport(step: Step, { isDryRun }: { readonly isDryRun: boolean }): Report {
  const member = step.kind === "move-leader" ? step.to : step.member;
  const id = member.id === NO_ID ? undefined : hexId(member);
  const json = { step: step.kind, id, name: member.name };
  const who = id === undefined ? member.name : label(member);
  const report = (done: string, planned: string, rest: string): Report => ({
    text: `${isDryRun ? `Would ${planned}` : done} ${readableText(rest)}`,
    json,
  });
  switch (step.kind) {
    case "move-leader":
      return report("Moved", "move", `the leadership from ${label(step.from)} to ${who}`);
    case "remove":
      return report("Removed", "remove", who);
    case "add":
      return report("Added", "add", `${who} as a learner at ${member.peerUrls.join()}`);
    case "promote":
      return report("Promoted", "promote", who);
    case "start": {
      const { flags, variables } = startSettings(member, step.others);
      const lead = report("Start", "wait until you start", `${who} on an empty data directory,`);
      return { text: startText(lead.text, flags, variables), json: { ...json, flags, variables } };
    }
  }
}

export function doneReport(member: Member, members: readonly Member[]): Report {
  const { length } = votersOf(members);
  const role = length === 1 ? "the only voter" : `one of ${length} voters`;
  return {
    text: `Done: ${label(member)} runs, and is ${role}`,
    json: { step: "done", id: hexId(member), name: member.name },
  };
}

/** Arguments that mean the same replacement at any later time. */
export function resumeArguments(args: ReplaceArgs, { oldId, name, peerUrls }: Goal): string {
  const old = oldId === undefined ? args.old : hexId({ id: oldId });
  return [old, `--name=${name}`, `--peer-urls=${peerUrls.join()}`, "--resume"]
    .map(shellWord)
    .join(" ");
}

function startSettings(
  { name, peerUrls }: Member,
  others: readonly Member[],
): { readonly flags: string[]; readonly variables: Record<string, string> } {
  // A joining server identifies the members by their URLs, so the names in `--initial-cluster` only
  // have to be distinct. The id stands in for a name that is empty, invalid or used twice.
  const names = [name, ...others.map((other) => other.name)];
  const isUsable = (one: string) => NAME.test(one) && names.indexOf(one) === names.lastIndexOf(one);
  const entries = others.flatMap((other) =>
    other.peerUrls.map((url) => `${isUsable(other.name) ? other.name : hexId(other)}=${url}`),
  );
  const settings = Object.entries({
    name,
    "initial-advertise-peer-urls": peerUrls.join(),
    "initial-cluster": [...entries, ...peerUrls.map((url) => `${name}=${url}`)].sort().join(),
    "initial-cluster-state": "existing",
  });
  const variable = (flag: string) => `ETCD_${flag.toUpperCase().replaceAll("-", "_")}`;
  return {
    flags: settings.map(([flag, value]) => `--${flag}=${value}`),
    variables: Object.fromEntries(settings.map(([flag, value]) => [variable(flag), value])),
  };
}

function startText(lead: string, flags: string[], variables: Record<string, string>): string {
  return [
    lead,
    "with your flags for its addresses and certificates, and with these:",
    "",
    `  ${flags.map(shellWord).join(" \\\n  ")}`,
    "",
    "or with these variables:",
    "",
    ...Object.entries(variables).map(([name, value]) => `  ${name}=${shellWord(value)}`),
    "",
  ].join("\n");
}
