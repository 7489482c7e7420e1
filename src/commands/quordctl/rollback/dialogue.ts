import { quoteBytes, readableKey, readableText } from "../../../common/base/index.ts";
import { EXIT, Exit } from "../../../common/command-line/index.ts";
import type { StatusError } from "../../../client/core/index.ts";
import type { KeyChange, RollbackCounts } from "../../../client/history/index.ts";
import { changeView } from "../../changes/index.ts";
import type { RangeFlags } from "../../keys/index.ts";
import type { Ctl } from "../ctl.ts";
import { isYes } from "../line-reader.ts";
import { hintAtFolder, type Search } from "../people/folder-hint.ts";
import { hidesValues } from "../plan-values.ts";
import { failDryRun } from "./dry-run.ts";
import { reasonOf, refuse } from "./failures.ts";
import { undoLine, WITH_LEASED } from "./undo-line.ts";

export interface DialogueFlags extends RangeFlags {
  readonly "keys-only": boolean;
  readonly "dry-run": boolean;
  readonly yes: boolean;
  readonly "skip-leased": boolean;
}

export interface Preview extends RollbackCounts {
  readonly to: number;
  readonly seen: number;
}

export interface Outcome extends RollbackCounts {
  readonly revision?: number | undefined;
  /**
   * Set only by a rollback in parts: the keys that it left alone, because somebody changed them
   * after the preview.
   */
  readonly kept?: readonly Uint8Array[];
}

/**
 * Prints the preview and the result of a rollback, and asks for confirmation. It serves rollbacks
 * from the cluster's history and from a backup.
 */
export class Dialogue {
  readonly #ctl: Ctl;
  readonly #keys: readonly string[];
  readonly #flags: DialogueFlags;

  constructor(ctl: Ctl, keys: readonly string[], flags: DialogueFlags) {
    this.#ctl = ctl;
    this.#keys = keys;
    this.#flags = flags;
  }

  /**
   * Shows the differences. Returns false if nothing is to be written: no key differs, or it is a
   * dry run. Throws `Exit` if the command names a single key, and that key is skipped.
   */
  async show(preview: Preview, changes: AsyncIterable<KeyChange>): Promise<boolean> {
    const ctl = this.#ctl;
    const [skipped] = preview.skipped;
    const isOneKey = this.#keys.length === 1 && !this.#flags.prefix && !this.#flags["from-key"];
    if (isOneKey && skipped !== undefined) {
      const why = `${quoteBytes(skipped)} has or had a lease, so it may belong to a running program`;
      throw new Exit(
        EXIT.error,
        `nothing was rolled back: ${why}; add ${WITH_LEASED} to change it`,
      );
    }
    const style = { hex: ctl.flags.hex, keysOnly: hidesValues(ctl, this.#flags) };
    for await (const change of changes) {
      ctl.show(changeView(change, style));
      await ctl.io.stdout.flushed?.();
    }
    await this.#list("skipped", preview.skipped, `it has or had a lease; see ${WITH_LEASED}`);
    const isIdle = preview.added + preview.changed + preview.deleted === 0;
    if (!isIdle && !this.#flags["dry-run"]) return true;
    this.#report(isIdle ? "Nothing to do" : "Dry run", preview, preview);
    return false;
  }

  /** Fails a dry run that would be refused, or warns before the question. `--yes` just tries. */
  async showRefusal(find: () => Promise<StatusError | undefined>): Promise<void> {
    const { yes, "dry-run": isDryRun } = this.#flags;
    const refusal = yes && !isDryRun ? undefined : await find().catch(refuse);
    if (refusal === undefined) return;
    const message = `the rollback would be refused: ${reasonOf(refusal)}`;
    if (isDryRun) failDryRun(this.#ctl, refusal, message);
    else this.#ctl.err(`Warning: ${readableText(message)}\n`);
  }

  /** Names `--prefix` if the key seems to be a folder. */
  async hint({ added, changed, deleted }: Preview, search: Omit<Search, "isEmpty">): Promise<void> {
    await hintAtFolder(this.#ctl, {
      ...search,
      isWrite: true,
      isEmpty: added + changed + deleted === 0,
    });
  }

  /**
   * Asks the user to confirm, unless `--yes` is given. Throws `Exit` for any answer but "y" or
   * "yes".
   */
  async confirm(preview: Preview, how = ""): Promise<void> {
    if (this.#flags.yes) return;
    this.#ctl.err(`Roll back to revision ${preview.to}${how} (${sums(preview)})? [y/N] `);
    const answer = await this.#ctl.lines.lastOrNext();
    if (!isYes(answer)) throw new Exit(EXIT.error, "nothing was rolled back");
  }

  async finish(preview: Preview, done: Outcome): Promise<void> {
    const { revision, kept } = done;
    await this.#list("kept", kept ?? [], "it was changed meanwhile");
    if (revision === undefined) return this.#report("Nothing to do", preview, done);
    this.#report(`${kept ? "Up to revision" : "Revision"} ${revision}`, preview, done);
    if (kept)
      this.#printNote(`To undo this run, roll back to revision ${preview.seen} of this cluster.`);
    else this.#printNote(`To undo it: ${undoLine(this.#ctl, this.#keys, this.#flags, revision)}`);
  }

  /** Prints a note on standard error, unless the output format is JSON. */
  #printNote(line: string): void {
    if (this.#ctl.format === "simple") this.#ctl.err(`${line}\n`);
  }

  async #list(what: string, keys: readonly Uint8Array[], why: string): Promise<void> {
    if (this.#ctl.format !== "simple") return;
    for (const key of keys) {
      this.#ctl.out(`${what.padEnd(7)} ${readableKey(key)}  (${why})\n`);
      await this.#ctl.io.stdout.flushed?.();
    }
  }

  /** Prints the summary: as text on standard error, or as a last line of JSON after the changes. */
  #report(title: string, { to, seen }: Preview, outcome: Outcome): void {
    if (this.#ctl.format === "simple") return this.#printNote(`${title}: ${sums(outcome)}`);
    const { revision, added, changed, deleted } = outcome;
    const [skipped, kept] = [outcome.skipped, outcome.kept].map((keys) =>
      keys?.map((key) => Buffer.from(key).toString("base64")),
    );
    const summary = { to, seen, revision, added, changed, deleted, skipped, kept };
    this.#ctl.out(`${JSON.stringify(summary)}\n`);
  }
}

function sums({ added, changed, deleted, skipped, kept = [] }: Outcome): string {
  const left = Object.entries({ skipped, kept }).filter(([, keys]) => keys.length > 0);
  const rest = left.map(([what, keys]) => `, ${keys.length} ${what}`).join("");
  return `${added} added, ${changed} changed, ${deleted} deleted${rest}`;
}
