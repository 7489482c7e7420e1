/** Findings on users and hosts that members have lately refused for holding too much. */
import { counted } from "../../../common/base/index.ts";
import { type HolderRow, holderText, type Resource } from "../../../wire/policy/index.ts";
import type { Examination, ExaminedMember } from "../examine.ts";
import { heldText, holderRows } from "../holders.ts";
import { type Finding, listOf } from "./finding.ts";

/** A finding names this many holders. */
const NAMED_MAX = 3;
/** A holder is named as the cause of a full database from this part of the used bytes on. */
const LARGE_PART = 0.25;

const FREE =
  "Have it revoke the leases and delete the keys that it can spare. Old and deleted values count until `quordctl compaction REVISION` discards the history.";

const ADVICE: ReadonlyMap<string, string> = new Map<Resource, string>([
  ["space", `${FREE} Or raise \`--quota-backend-bytes\`.`],
  ["memory", `${FREE} Or raise the members' memory limit.`],
  ["watches", "Have its program cancel the watches that it no longer reads."],
  ["connections", "Have its program reuse one client, or close those that it makes."],
  ["lists", "Have its program list once, and then watch for changes."],
]);

export function shares({ members }: Examination): Finding[] {
  const all = holderRows(members);
  const refused = all.filter(({ refusals }) => refusals > 0);
  return [...Map.groupBy(refused, ({ resource }) => resource)].map(([resource, rows]) => {
    if (resource === "log-ins") return loginStorm(rows);
    const named = rows.slice(0, NAMED_MAX);
    const sentences = named.map(
      (row) =>
        `The ${nameOf(row)} has ${figuresOf(row, all)}, and members have lately refused or delayed ${counted(row.refusals, "request")} of it.`,
    );
    // Watches are also refused by the bound for all clients, and a report does not say by which.
    const what =
      resource === "watches"
        ? "Memory is too short for more watches of"
        : `The share of ${resource} is used up for`;
    return {
      check: "share",
      level: "warning",
      title: `${what} ${listOf(named.map(nameOf))}`,
      detail: sentences.join(" "),
      next: `${ADVICE.get(resource) ?? "Fix the program that causes this usage."} \`quordctl usage --holders\` shows all holders.`,
    };
  });
}

/** A log-in has proved no user yet, so the finding speaks of names. */
function loginStorm(rows: readonly HolderRow[]): Finding {
  const named = (kind: string, words: string): string => {
    const found = rows.filter(({ holder }) => holder.startsWith(kind)).slice(0, NAMED_MAX);
    return found.length === 0 ? "" : ` ${words} ${listOf(found.map(nameOf))}`;
  };
  return {
    check: "share",
    level: "warning",
    title: `Many log-ins were tried${named("user ", "in the name of")}`,
    detail: `Members have lately had a storm of log-ins${named("host ", "with wrong passwords from")}. Anybody can type a name, so its user need not be the cause.`,
    next: "Look for a program with an old password, or one that logs in for each call. `quordctl top` shows the hosts that call.",
  };
}

/** A sentence with a leading space, or nothing if no holder has much of the database. */
export function sentenceOnHolder(members: readonly ExaminedMember[]): string {
  const all = holderRows(members);
  const [row] = all
    .filter(({ resource }) => resource === "space")
    .sort((a, b) => b.amount - a.amount);
  if (row === undefined || row.amount < LARGE_PART * row.used) return "";
  return ` The ${nameOf(row)} holds ${figuresOf(row, all)}.`;
}

/** In a finding, backticks mark the doctor's own commands, so a name has none. */
const nameOf = ({ holder }: HolderRow): string => holderText(holder).replaceAll("`", "\\x60");

function figuresOf(row: HolderRow, all: readonly HolderRow[]): string {
  const leases = all.find(({ resource, holder }) => resource === "leases" && holder === row.holder);
  const hasLeases = leases !== undefined && ["space", "memory"].includes(row.resource);
  return heldText(row) + (hasLeases ? `, with ${counted(leases.amount, "lease")}` : "");
}
