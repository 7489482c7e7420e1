import type { Slices } from "../../../common/base/index.ts";
import type { RangeRequest } from "../../../wire/proto/index.ts";
import type { MemoryPort } from "../context.ts";
import type { UnaryCall } from "../unary-call.ts";

/** Memory that one slice of a read may need. */
const SLICE_BYTES = 1024 * 1024;

/**
 * Whether there is memory for a read to begin: true at once, or a promise if the read has to wait
 * for memory. Single keys and counts need little, and may always begin.
 */
export function mayRead(
  { rangeEnd, countOnly }: RangeRequest,
  memory: MemoryPort,
): true | Promise<boolean> {
  return rangeEnd.length === 0 || countOnly || memory.waitFor(SLICE_BYTES);
}

/**
 * Runs the remaining slices of a read, and stops with a refusal when memory is scarce. It also
 * stops when the client no longer waits; nobody receives the refusal then.
 */
export function* shedding<T>(
  slices: Slices<T>,
  memory: Pick<MemoryPort, "admits">,
  call: Pick<UnaryCall, "isOpen">,
): Slices<T | "tooManyRequests"> {
  try {
    for (;;) {
      if (!call.isOpen || !memory.admits(SLICE_BYTES, true)) return "tooManyRequests";
      const step = slices.next();
      if (step.done === true) return step.value;
      yield step.value;
    }
  } finally {
    slices.return(undefined as T);
  }
}
