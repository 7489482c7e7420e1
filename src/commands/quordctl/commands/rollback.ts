import { bytesToKey, readableKey } from "../../../common/base/index.ts";
import {
  boolFlag,
  connectionFlags,
  EXIT,
  Exit,
  required,
  shellWord,
  stringFlag,
  userOf,
  variableOf,
} from "../../../common/command-line/index.ts";
import { describeError, StatusError, wasRefused } from "../../../client/core/index.ts";
import {
  previewRollback,
  type RollbackCounts,
  type RollbackPreview,
  type RolledBack,
  resolveTarget,
  rollBack,
  rollbackChanges,
  type Source,
} from "../../../client/history/index.ts";
import { CODE } from "../../../wire/proto/index.ts";
import { keyRange, type RangeFlags } from "../../keys/index.ts";
import { changeView, pointOf } from "../../changes/index.ts";
import type { Ctl } from "../ctl.ts";
import { badArgs, define } from "../define.ts";
import { historyOf, revisionOf } from "../points.ts";

/** Codes after which the rollback is certainly not made. A full database may have taken it. */
const REFUSALS: ReadonlySet<number> = new Set([
  CODE.invalidArgument,
  CODE.permissionDenied,
  CODE.unauthenticated,
  CODE.aborted,
  CODE.outOfRange,
]);

export const rollback = define({
  use: "rollback [options] --to <revision|time> <key> [range_end]",
  long: `
Gives keys the values that they had at a revision or a time, and deletes keys
that were created since. It shows the differences, and asks.

All changes are one new revision: watchers get ordinary events, and it can be
rolled back itself. A change in the range after the differences were read
refuses it. A key whose old lease has ended stays as it is.`,
  example: `
quordctl put shop/workers 8
quordctl del shop/ --prefix
quordctl rollback shop/ --prefix --to 2 --dry-run
quordctl rollback shop/ --prefix --to 2 --yes`,
  flags: {
    to: required(stringFlag("a revision, or a time: 10:05, '15m ago', '2026-03-01 10:05'")),
    prefix: boolFlag("roll back all keys that begin with <key>"),
    "from-key": boolFlag("roll back <key> and all keys behind it, in byte order"),
    "keys-only": boolFlag("leave the values out of the differences"),
    "dry-run": boolFlag("show the differences, and change nothing"),
    yes: boolFlag("do not ask; needed without a terminal"),
  },
  run: async ({ args, context: ctl }, flags) => {
    if (args.length === 0 || args.length > 2) {
      badArgs("rollback command needs one key, and takes a range_end");
    }
    const [range, point] = [keyRange(args, flags), pointOf(flags.to)];
    ctl.requireFormat("simple", "json");
    const asks = !flags.yes && !flags["dry-run"];
    if (asks && (ctl.io.stdin as Partial<NodeJS.ReadStream>).isTTY !== true) {
      badArgs("there is no terminal to ask at: add --yes, or --dry-run to see the differences");
    }
    const client = await ctl.connect(undefined, { isQuiet: true });
    const source = historyOf(ctl, client);
    const to = await revisionOf(ctl, client, point, resolveTarget);
    const preview = await previewRollback(source, { range, to }).catch(refuse);
    await showChanges(ctl, source, preview, flags).catch(refuse);
    const { added, changed, deleted } = preview;
    if (added + changed + deleted === 0) return report(ctl, "Nothing to do", preview, preview);
    if (flags["dry-run"]) return report(ctl, "Dry run", preview, preview);
    if (asks) await confirm(ctl, `Roll back to revision ${to} (${sums(preview)})?`);
    const done = await rollBack(source, preview).catch(explain);
    // A lease may have ended since the preview.
    const shown = new Set(preview.skipped.map((key) => bytesToKey(key)));
    showSkipped(
      ctl,
      done.skipped.filter((key) => !shown.has(bytesToKey(key))),
    );
    if (done.revision === undefined) return report(ctl, "Nothing to do", preview, done);
    report(ctl, `Revision ${done.revision}`, preview, done);
    const undo = ["quordctl", ...connectionWords(ctl), ...undoWords(args, flags, done.revision)];
    if (ctl.format === "simple") ctl.err(`To undo it: ${undo.join(" ")}\n`);
  },
});

async function showChanges(
  ctl: Ctl,
  source: Source,
  preview: RollbackPreview,
  { "keys-only": keysOnly }: { "keys-only": boolean },
): Promise<void> {
  for await (const change of rollbackChanges(source, preview)) {
    ctl.show(changeView(change, { hex: ctl.flags.hex, keysOnly }));
    await ctl.io.stdout.flushed?.();
  }
  showSkipped(ctl, preview.skipped);
}

function showSkipped(ctl: Ctl, keys: readonly Uint8Array[]): void {
  if (ctl.format !== "simple") return;
  for (const key of keys) ctl.out(`skipped ${readableKey(key)}  (its lease has ended)\n`);
}

/** Throws `Exit` unless the answer is yes. */
async function confirm(ctl: Ctl, question: string): Promise<void> {
  ctl.err(`${question} [y/N] `);
  const answer = await ctl.lines.lastOrNext();
  if (!/^\s*y(es)?\s*$/i.test(answer)) throw new Exit(EXIT.error, "nothing was rolled back");
}

/** The last line: for people on standard error, or as JSON behind the changes. */
function report(
  ctl: Ctl,
  title: string,
  { to, seen }: RollbackPreview,
  outcome: RollbackCounts & Partial<RolledBack>,
): void {
  if (ctl.format === "simple") return ctl.err(`${title}: ${sums(outcome)}\n`);
  const { revision, added, changed, deleted } = outcome;
  const skipped = outcome.skipped.map((key) => Buffer.from(key).toString("base64"));
  ctl.out(`${JSON.stringify({ to, seen, revision, added, changed, deleted, skipped })}\n`);
}

function sums({ added, changed, deleted, skipped }: RollbackCounts): string {
  const left = skipped.length > 0 ? `, ${skipped.length} skipped` : "";
  return `${added} added, ${changed} changed, ${deleted} deleted${left}`;
}

/**
 * The flags of the command line that chose the cluster and the user, without their secrets. What a
 * variable has set is left out, because a flag beside its variable is an error.
 */
function connectionWords(ctl: Ctl): string[] {
  const { name: user } = userOf(ctl.flags);
  const shown = { ...ctl.flags, user, password: "PASSWORD", "auth-jwt-token": "TOKEN" };
  // Without --password, a colon in --user would begin the password.
  const needsPassword = user.includes(":");
  return (Object.keys(connectionFlags) as (keyof typeof connectionFlags)[])
    .filter((name) => ctl.given(name) && ctl.variable(variableOf(name)) === "")
    .filter((name) => (name !== "password" || needsPassword) && ctl.flags[name] !== "")
    .map((name) => `--${name}=${shellWord(String(shown[name]))}`);
}

function undoWords(args: readonly string[], flags: RangeFlags, revision: number): string[] {
  const open = (["prefix", "from-key"] as const).filter((name) => flags[name]);
  const options = [...open.map((name) => `--${name}`), `--to ${revision - 1}`];
  const keys = args.map(shellWord);
  const looksLikeFlag = args.some((arg) => arg.startsWith("-"));
  const words = looksLikeFlag ? [...options, "--", ...keys] : [...keys, ...options];
  return ["rollback", ...words];
}

function refuse(error: unknown): never {
  if (!(error instanceof StatusError)) throw error;
  throw new Exit(EXIT.error, `nothing was rolled back: ${reasonOf(error)}`);
}

function explain(error: unknown): never {
  if (!(error instanceof StatusError) || REFUSALS.has(error.code) || wasRefused(error))
    return refuse(error);
  const doubt = "all or nothing was rolled back, and --dry-run with the same revision tells which";
  throw new Exit(EXIT.error, `${doubt}: ${reasonOf(error)}`);
}

function reasonOf(error: StatusError): string {
  const reason = REFUSALS.has(error.code) ? error.message : describeError(error);
  const advice = ADVICE.find(([pattern]) => pattern.test(reason))?.[1] ?? "";
  return reason.replace(/^rollback: /, "") + advice;
}

const ADVICE: readonly (readonly [reason: RegExp, advice: string])[] = [
  [/have changed meanwhile/, "; run the command again to see the new differences"],
  [/^rollback: .*more than/, "; roll back parts of the range"],
  [/has been compacted/, "; only a backup has that revision"],
];
