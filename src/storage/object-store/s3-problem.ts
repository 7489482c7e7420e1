/**
 * Sorts the errors of S3 servers. Amazon has no quota of space, so other servers have their own
 * codes and texts for a full bucket, and many of them also call a limit of the rate a quota.
 */
import type { StoreProblem } from "./store.ts";

export interface ErrorAnswer {
  /** The method of the request. */
  readonly method: string;
  readonly status: number;
  readonly code: string;
  readonly message: string;
}

const THROTTLING_CODE =
  /SlowDown|Throttl|TooManyRequests|Busy|(Rate|Request|Qps|Bandwidth|Concurrency)(Limit|Quota|Exceed)/i;
const TRANSIENT_CODE = /^(RequestTimeout|InternalError|ServiceUnavailable|BadDigest)$/;
const QUOTA = /quota|StorageFull|storage cap/i;
/** Words by which a message says that its quota is one of the rate. */
const RATE = /throttl|\brate\b|bandwidth|per (second|minute)/i;

export function problemOf(answer: ErrorAnswer): StoreProblem {
  const { status, code } = answer;
  if (status === 507) return "full";
  if (isThrottled(answer)) return "unavailable";
  if (isFull(answer)) return "full";
  if (code === "NoSuchKey") return "missing";
  const mayPass = TRANSIENT_CODE.test(code) || status === 408 || (status >= 500 && status !== 501);
  return mayPass ? "unavailable" : "refused";
}

function isThrottled({ status, code, message }: ErrorAnswer): boolean {
  if (status === 429 || THROTTLING_CODE.test(code)) return true;
  // 503 is Amazon's status for throttling, so only its code can say that the bucket is full.
  if (status === 503 && !QUOTA.test(code)) return true;
  return QUOTA.test(code + message) && RATE.test(message);
}

/** A read or a deletion takes no space, so a quota that refuses it is of another kind. */
function isFull({ method, code, message }: ErrorAnswer): boolean {
  return (method === "PUT" || method === "POST") && QUOTA.test(code + message);
}
