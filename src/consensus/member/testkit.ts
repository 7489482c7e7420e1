import { type Failure } from "../../wire/proto/index.ts";
import type { Applied } from "../../state/apply/index.ts";
import type { ProposalWaiter } from "./writes/proposals.ts";

/** A waiter that records its results. */
export function recorder() {
  const told: string[] = [];
  return {
    told,
    settle: (applied: Applied) => told.push(`settled ${applied.error ?? "well"}`),
    fail: (failure: Failure) => told.push(failure.message),
    ready: () => told.push("ready"),
  };
}

/** The result of an entry that has neither an error nor a reply. */
export const DONE: Applied = { error: undefined, message: undefined };

interface Proposed {
  readonly field: number;
  readonly request: Uint8Array;
  readonly waiter: ProposalWaiter;
}

/** Proposals, kept until the test settles them. */
export class ProposalLog {
  readonly pending: Proposed[] = [];
  readonly lines: string[] = [];
  refusal: Failure | undefined;

  readonly propose = (field: number, request: Uint8Array, waiter: ProposalWaiter): void => {
    if (this.refusal !== undefined) waiter.fail(this.refusal);
    else this.pending.push({ field, request, waiter });
  };

  readonly writer = {
    info: (message: string) => this.lines.push(message),
    warn: (message: string) => this.lines.push(message),
  };
}
