/** The part of an audit line that says how a call has ended. */
import { concatBytes } from "../../../common/base/index.ts";
import type { Message } from "../../../wire/grpc/index.ts";
import { exceededShare, ruleOfRefusal } from "../../../wire/policy/index.ts";
import {
  api,
  BYTES,
  CODE,
  codeName,
  decodeMessage,
  errorNames,
  type Failure,
  fail,
  Reader,
  VARINT,
} from "../../../wire/proto/index.ts";
import { whole } from "../unary-call.ts";

export interface Outcome {
  readonly response_bytes?: number;
  /**
   * A write that was `refused` has changed nothing, but a lock or a campaign may have stored its
   * key before. One that is `unknown` may have been applied.
   */
  readonly result: "ok" | "refused" | "unknown";
  readonly error?: string;
  readonly revision?: number;
  /** Whether the comparisons of a txn held, and the number of keys that a delete has removed. */
  readonly succeeded?: boolean;
  readonly deleted?: number;
}

/** The header of a reply and the number after it fit into this many bytes. */
const START_BYTES = 64;
const HEADER_TAG = 8 + BYTES;
const SECOND_NUMBER_TAG = 16 + VARINT;

/** The server's own errors by their texts, since locks and watches change or drop the codes. */
const KNOWN = new Map(errorNames.map((name) => [fail(name).message, fail(name)]));
const OPEN_CODES: ReadonlySet<number> = new Set([
  CODE.canceled,
  CODE.unknown,
  CODE.deadlineExceeded,
  CODE.unavailable,
]);
/** These have one of `OPEN_CODES`, but are sent only for requests that are not in the log. */
const NEVER_PROPOSED: ReadonlySet<Failure> = new Set(
  (
    [
      "tooManyRequests",
      "noLeader",
      "diskStalled",
      "unhealthy",
      "proposalDropped",
      "passwordNotUsed",
      "passwordTooLong",
      "memberNotEnoughStarted",
    ] as const
  ).map(fail),
);

/**
 * The outcome of a call that has ended without an answer. Only fixed texts are repeated, because
 * other messages, such as a schema's, may quote a value.
 */
export function outcomeOfEnd({ code, message }: Failure): Outcome {
  if (code === CODE.ok) return { result: "ok" };
  const broken = ruleOfRefusal(message);
  if (broken) return { result: "refused", error: `policy ${broken.policy}, ${broken.rule}` };
  const resource = exceededShare(message);
  if (resource) return { result: "refused", error: `share of ${resource} exceeded` };
  const known = KNOWN.get(message);
  if (known === undefined) {
    // A transport may end a call, also with a code of a refusal, while its write is under way.
    const isRefused = code === CODE.invalidArgument;
    return { result: isRefused ? "refused" : "unknown", error: codeName(code) };
  }
  // The write that fills the quota is applied, and gets this error all the same.
  if (known === fail("noSpace")) return { result: "unknown", error: message };
  const isRefused = !OPEN_CODES.has(known.code) || NEVER_PROPOSED.has(known);
  return { result: isRefused ? "refused" : "unknown", error: message };
}

/** The outcome that the reply of a unary call tells. Only the start of the reply is read. */
export function outcomeOfReply(path: string, reply: Message): Outcome {
  const r = new Reader(startOf(reply));
  if (!r.next() || r.tag !== HEADER_TAG) return { result: "ok" };
  const { revision } = decodeMessage(api.ResponseHeader, r.view());
  const outcome = { result: "ok", ...(revision > 0 && { revision }) } as const;
  const second = (): number => (r.next() && r.tag === SECOND_NUMBER_TAG ? r.uint() : 0);
  if (path === "/etcdserverpb.KV/Txn") return { ...outcome, succeeded: second() !== 0 };
  return path === "/etcdserverpb.KV/DeleteRange" ? { ...outcome, deleted: second() } : outcome;
}

/** The outcome that the answer to the creation of a watch tells. */
export function outcomeOfWatch(answer: Message): Outcome {
  const { header, canceled, cancelReason } = decodeMessage(api.WatchResponse, whole(answer));
  if (!canceled) return { result: "ok", revision: header!.revision };
  return { result: "refused", error: cancelReason.split("desc = ").at(-1)! };
}

function startOf(message: Message): Uint8Array {
  if (message instanceof Uint8Array) return message;
  return concatBytes(message.slice(0, START_BYTES).map((part) => part.subarray(0, START_BYTES)));
}
