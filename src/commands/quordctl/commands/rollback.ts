import { boolFlag, required, stringFlag } from "../../../common/command-line/index.ts";
import {
  previewRollback,
  resolveTarget,
  rollBack,
  rollbackChanges,
} from "../../../client/history/index.ts";
import { keyRange } from "../../keys/index.ts";
import { pointOf } from "../../changes/index.ts";
import { badArgs, define, refuseEmpty } from "../define.ts";
import { StageNotes } from "../deploy/stage-notes.ts";
import { keysAt } from "../people/folder-hint.ts";
import { PLAN_VALUES_FLAG } from "../plan-values.ts";
import { historyOf, revisionOf } from "../points.ts";
import { BACKUP_FLAGS } from "../rollback/backup-flags.ts";
import { Dialogue } from "../rollback/dialogue.ts";
import { explain, refuse } from "../rollback/failures.ts";

export const rollback = define({
  use: "rollback [options] --to <revision|time> <key> [range_end]",
  long: `
Gives keys the values that they had at a revision or a time, and deletes keys
that were created since. It shows the differences, and asks.

All changes are one new revision: watchers get ordinary events, and it can be
rolled back itself. A change in the range after the differences were read
refuses it. A key that has a lease, or had one then, stays as it is: it may
belong to a running program, as a lock does. --skip-leased=false rolls such keys
back, too. One whose lease has ended returns without it, and does not expire.

All machines that follow the keys change at once; "deploy --to" takes them back
in batches. The command fails if a stage of these keys stays open on a machine.

After a compaction, --from-backup takes the old values from what "quord backup"
has stored. What is too large for one transaction, or for a policy's maxDelete,
needs --in-parts: that leaves out keys that change meanwhile, and goes on when
it is run again.`,
  example: `
quordctl put shop/workers 8
quordctl del shop/ --prefix
quordctl rollback shop/ --prefix --to 2 --dry-run
quordctl rollback shop/ --prefix --to 2 --yes`,
  flags: {
    to: required(stringFlag("a revision, or a time: 10:05, '15m ago', '2026-03-01 10:05'")),
    prefix: boolFlag("roll back all keys that begin with <key>"),
    "from-key": boolFlag("roll back <key> and all keys after it, in byte order"),
    ...PLAN_VALUES_FLAG,
    "dry-run": boolFlag("show the differences, and fail if they would be refused"),
    yes: boolFlag("do not ask; needed without a terminal"),
    "in-parts": boolFlag("write many transactions if one is too small"),
    "skip-leased": boolFlag("leave keys that have or had a lease, such as locks, alone", true),
    ...BACKUP_FLAGS,
  },
  run: async (invocation, flags) => {
    const { args, context: ctl } = invocation;
    if (args.length === 0 || args.length > 2) {
      badArgs("rollback command needs one key, and takes a range_end");
    }
    const range = keyRange(args, flags);
    refuseEmpty(ctl, { "from-backup": flags["from-backup"] });
    const point = flags["from-backup"] === "" ? pointOf(flags.to) : undefined;
    const stray = point && Object.keys(BACKUP_FLAGS).find((name) => ctl.given(name));
    if (stray) badArgs(`--${stray} needs --from-backup`);
    ctl.requireFormat("simple", "json");
    const asks = !flags.yes && !flags["dry-run"];
    if (asks && (ctl.io.stdin as Partial<NodeJS.ReadStream>).isTTY !== true) {
      badArgs("there is no terminal to ask at: add --yes, or --dry-run to see the differences");
    }
    const dialogue = new Dialogue(ctl, args, flags);
    const client = await ctl.connect(undefined, { isQuiet: true });
    const source = historyOf(ctl, client);
    const notes = new StageNotes(ctl, source, range);
    if (point === undefined || flags["in-parts"] || !flags["skip-leased"]) {
      const { planAndRollBack } = await import("../rollback/client-plan.ts");
      await notes.warnOfStages();
      await planAndRollBack(invocation, { range, flags, point }, dialogue, client);
      return flags["dry-run"] ? undefined : notes.failIfStaged();
    }
    const to = await revisionOf(ctl, client, point, range, resolveTarget);
    const preview = await previewRollback(source, { range, to }).catch(refuse);
    const goesOn = await dialogue.show(preview, rollbackChanges(source, preview)).catch(refuse);
    await dialogue.hint(preview, { range, finds: keysAt(ctl, client, to, preview.seen) });
    if (preview.added + preview.changed + preview.deleted > 0) await notes.noteMachines(to);
    if (goesOn || flags["dry-run"]) await notes.warnOfStages();
    await dialogue.showRefusal(async () => preview.refusal);
    if (goesOn) {
      await dialogue.confirm(preview);
      await dialogue.finish(preview, await rollBack(source, preview).catch(explain));
    }
    if (!flags["dry-run"]) await notes.failIfStaged();
  },
});
