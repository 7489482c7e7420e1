import { StatusError } from "../../client/core/index.ts";
import type { Further, PrefixCopy, Selection } from "../../client/recipes/index.ts";
import {
  type Demand,
  halfWrittenFolders,
  type Overlay,
  overlayOf,
  progressSelections,
  recordSelections,
  type Under,
  valueSelections,
} from "../../client/rollouts/index.ts";
import { quoteText } from "../../common/base/index.ts";
import { CODE } from "../../wire/proto/index.ts";
import { groupsOf } from "./grouping.ts";
import { selectionsOf, type TemplateOptions } from "./options.ts";

/** The keys as one entry should use them. */
export interface Choice {
  readonly under: Under;
  /** With a `problem`, no file may be made of the keys. */
  readonly demand?: Demand | undefined;
  /** Set if the machine may not read a key of the stages. It says what to grant. */
  readonly refusal?: string | undefined;
}

/** What the stages in one state of the copy mean for all entries. */
interface Laid {
  readonly version: number;
  readonly overlay: Overlay;
  readonly needs: readonly Selection[];
  readonly refusalOfValues: string | undefined;
  readonly halfWritten: readonly string[];
}

/**
 * Applies the rules of stages and of parts to the entries of one batch. It decides, and reads
 * nothing itself.
 */
export class Stages {
  /** What the batch has to follow besides its own keys. */
  readonly records: readonly Selection[];
  /** What the batch follows to see a change in parts, as far as its user may read it. */
  readonly progress: readonly Further[];
  /** The keys of all entries. */
  readonly #all: readonly Selection[];
  /** The groups in which an entry takes stages. */
  readonly #groups: readonly (readonly TemplateOptions[])[];
  readonly #followed: readonly Selection[];
  readonly #machine: string;
  #laid: Laid | undefined;

  constructor(all: readonly TemplateOptions[], machine: string) {
    this.#groups = groupsOf(all.map((options) => ({ options })))
      .map((group) => group.map(({ options }) => options))
      .filter((group) => group.some(({ stages }) => stages));
    this.#followed = this.#groups.flat().flatMap(selectionsOf);
    this.#all = all.flatMap(selectionsOf);
    this.#machine = machine;
    this.progress = progressSelections(this.#all);
    this.records = recordSelections(all.filter(({ stages }) => stages).flatMap(selectionsOf));
  }

  /** The staged values, if a stage names this machine. Other machines must not read them. */
  values(under: Under): Selection[] {
    return valueSelections(under, this.#followed, this.#machine);
  }

  /** The keys of stages that `choose` relies on. One that is refused is not among them. */
  needs(copy: PrefixCopy): readonly Selection[] {
    return this.#lay(copy).needs;
  }

  /**
   * A folder of the batch whose keys are changing in parts; the entry must then keep its files. All
   * entries with keys wait together, since one program reads their files. Staged values are a whole
   * version, whatever the keys under them are.
   */
  halfWrittenFor(entry: TemplateOptions, copy: PrefixCopy): string | undefined {
    if (selectionsOf(entry).length === 0) return undefined;
    const { halfWritten, overlay } = this.#lay(copy);
    const staged = entry.stages ? overlay.stagedNames : [];
    return halfWritten.find((folder) => !staged.some((name) => holds(name, folder)));
  }

  /** Whether a later stage than the one that has left this folder half written is being undone. */
  isReturning(folder: string, copy: PrefixCopy): boolean {
    return this.#lay(copy).overlay.returningNames.some((name) => holds(name, folder));
  }

  /** A machine that may not read a record uses the keys, so that a put still reaches it. */
  choose(entry: TemplateOptions, copy: PrefixCopy): Choice {
    const stored: Under = (one) => copy.under(one);
    const { overlay, refusalOfValues } = this.#lay(copy);
    const demand = overlay.demandOn(selectionsOf(entry));
    const refusal = refusalOf(copy, recordSelections(selectionsOf(entry)));
    if (demand?.assignment.kind !== "staged") return { under: stored, demand, refusal };
    const isLeftOut = (other: TemplateOptions): boolean =>
      !other.stages && overlay.demandOn(selectionsOf(other))?.assignment.kind === "staged";
    const leftOut = this.#groups.find((group) => group.includes(entry))!.find(isLeftOut);
    const mix =
      leftOut &&
      `the stage also changes ${leftOut.target}, which must change together with this file: ` +
        "give that entry stages: true, or another group";
    const problem = mix ?? refusalOfValues ?? demand.problem;
    return { under: overlay.under, demand: { ...demand, problem }, refusal };
  }

  #lay(copy: PrefixCopy): Laid {
    if (this.#laid?.version === copy.version) return this.#laid;
    const stored: Under = (one) => copy.under(one);
    const values = this.values(stored);
    return (this.#laid = {
      version: copy.version,
      overlay: overlayOf(stored, this.#followed, this.#machine),
      needs: [...this.records, ...values].filter((one) => !isRefused(copy, one)),
      refusalOfValues: refusalOf(copy, values),
      halfWritten: halfWrittenFolders(copy, this.#all),
    });
  }
}

/** Whether the stage of this name is about all keys of the folder. */
const holds = (name: string, folder: string): boolean =>
  name.endsWith("/") && folder.startsWith(name);

function refusalOf(copy: PrefixCopy, selections: readonly Selection[]): string | undefined {
  const refused = selections.filter((one) => isRefused(copy, one));
  if (refused.length === 0) return undefined;
  const names = refused.map((it) => `the ${it.isExact ? "key" : "prefix"} ${quoteText(it.prefix)}`);
  return `may not read the stage: grant the agent's user read on ${names.join(", and on ")}`;
}

function isRefused(copy: PrefixCopy, selection: Selection): boolean {
  const failure = copy.failureOf(selection);
  return failure instanceof StatusError && failure.code === CODE.permissionDenied;
}
