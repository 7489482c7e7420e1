import {
  type CallObserver,
  type GrpcStatus,
  type Message,
  messageLength,
  type PlannedWrites,
  type ServerCall,
} from "../../../wire/grpc/index.ts";
import type { Method } from "../methods.ts";
import { whole } from "../unary-call.ts";
import { AT_ONCE_BYTES_MAX, type Auditor, type Draft } from "./auditor.ts";
import { type Outcome, outcomeOfEnd, outcomeOfReply, outcomeOfWatch } from "./outcome.ts";
import { branchesOf } from "./txn.ts";

/** Has the line of a request written at the first answer to it, or else at the end of its call. */
export class AuditedCall implements CallObserver {
  readonly #auditor: Auditor;
  readonly #call: ServerCall;
  readonly #isStream: boolean;
  #draft: Draft | undefined;

  constructor(auditor: Auditor, call: ServerCall, kind: Method["kind"]) {
    this.#auditor = auditor;
    this.#call = call;
    this.#isStream = kind === "stream";
  }

  serving(request: Uint8Array): void {
    this.#draft ??= this.#auditor.draft(this.#call.path, this.#call.caller, request);
  }

  planned(writes: PlannedWrites): void {
    this.#draft &&= this.#auditor.narrow(this.#draft, writes);
  }

  sent(message: Message): void {
    if (this.#draft === undefined) return;
    const { path } = this.#call;
    if (path === "/etcdserverpb.Watch/Watch") return this.#finish(outcomeOfWatch(message));
    if (this.#isStream) return this.#finish({ result: "ok" });
    const outcome = { response_bytes: messageLength(message), ...outcomeOfReply(path, message) };
    const { succeeded, response_bytes: bytes } = outcome;
    if (succeeded === undefined) return this.#finish(outcome);
    this.#finish(outcome, bytes > AT_ONCE_BYTES_MAX ? [succeeded] : branchesOf(whole(message)));
  }

  ended(status: GrpcStatus): void {
    if (this.#draft !== undefined) this.#finish(outcomeOfEnd(status));
  }

  #finish(outcome: Outcome, branches?: readonly boolean[]): void {
    const draft = this.#draft!;
    this.#draft = undefined;
    this.#auditor.finish(draft, outcome, branches);
  }
}
