import { StatusError } from "../../client/core/index.ts";
import type { CopiedPair, PrefixCopy, Selection } from "../../client/recipes/index.ts";
import {
  type Assignment,
  assignmentOf,
  decodeStage,
  fileKeyOf,
  recordKeyOf,
  sha256Of,
  STAGES_PREFIX,
} from "../../client/rollouts/index.ts";
import { anyTextToBytes, quoteText } from "../../common/base/index.ts";
import { CODE } from "../../wire/proto/index.ts";

const WAY_OUT = "end the stage with quordctl deploy --abort, and deploy again";

type Under = PrefixCopy["under"];

/** What a stage means for this machine. Without `file` and `problem`, it uses the key. */
export interface Choice {
  readonly assignment?: Assignment | undefined;
  readonly file?: CopiedPair;
  /** Why the staged file, which the machine should use, is unusable. */
  readonly problem?: string;
}

/** Applies the rule of stages to one key and one machine. It decides, and reads nothing itself. */
export class StagedKey {
  readonly record: Selection;
  /** What to tell a user who may not read the stage. */
  readonly refusal: string;
  readonly #key: Selection;
  readonly #file: Selection;
  readonly #machine: string;

  constructor(key: string, machine: string) {
    this.#key = { prefix: key, isExact: true };
    this.record = { prefix: recordKeyOf(key), isExact: true };
    this.#file = { prefix: fileKeyOf(key), isExact: true };
    this.#machine = machine;
    const prefix = quoteText(`${STAGES_PREFIX}${key}/`);
    this.refusal = `may not read the stage: grant the agent's user read on the prefix ${prefix}`;
  }

  /** The staged file, if the stage names this machine. Other machines must not read it. */
  furtherKeys(under: Under): string[] {
    return this.#assigned(under).assignment?.kind === "staged" ? [this.#file.prefix] : [];
  }

  /** The keys of the stage that `choose` relies on. One that is refused is not among them. */
  needs(copy: PrefixCopy): Selection[] {
    return this.#used(copy).filter((one) => !isRefused(copy, one));
  }

  isRefused(copy: PrefixCopy): boolean {
    return this.#used(copy).some((one) => isRefused(copy, one));
  }

  /** A machine that may not read the record uses the key, so that a put still reaches it. */
  choose(copy: PrefixCopy): Choice {
    if (isRefused(copy, this.record)) return {};
    const { assignment, sha256 } = this.#assigned((one) => copy.under(one));
    if (assignment?.kind !== "staged") return { assignment };
    if (isRefused(copy, this.#file)) return { assignment, problem: this.refusal };
    const [file] = copy.under(this.#file);
    if (file && sha256Of(anyTextToBytes(file.value)) === sha256) return { assignment, file };
    const what = file ? "differs from the file that was staged" : "does not exist";
    return { assignment, problem: `the key ${quoteText(this.#file.prefix)} ${what}; ${WAY_OUT}` };
  }

  #used(copy: PrefixCopy): Selection[] {
    const isNamed = this.furtherKeys((one) => copy.under(one)).length > 0;
    return isNamed && !isRefused(copy, this.record) ? [this.record, this.#file] : [this.record];
  }

  #assigned(under: Under): Pick<Choice, "assignment"> & { readonly sha256: string | undefined } {
    const [[key], [record]] = [under(this.#key), under(this.record)];
    const stage = record && decodeStage(anyTextToBytes(record.value));
    const assignment = assignmentOf(stage, key?.modRevision ?? 0, this.#machine);
    return { assignment, sha256: stage?.sha256 };
  }
}

function isRefused(copy: PrefixCopy, selection: Selection): boolean {
  const failure = copy.failureOf(selection);
  return failure instanceof StatusError && failure.code === CODE.permissionDenied;
}
