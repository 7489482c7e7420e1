import { every } from "../../common/timers/index.ts";
import { type api, CODE, fail, type KeyRange } from "../../wire/proto/index.ts";
import { errorNameOf, StatusError } from "../core/index.ts";
import { whyCanceled } from "../recipes/index.ts";
import type { Source, WatchStream } from "./source.ts";

/**
 * A member ignores a request for progress while its watch is behind, so a silent watch asks again
 * and again. Before 3.4.31 and 3.5.13 etcd answers at once: the pause gives its replay, which runs
 * every 100 ms, time to begin.
 */
const ASK_MS = 150;
/** A minute. etcd's grpc-proxy never answers. */
const ASKS_MAX = 400;

interface Window extends KeyRange {
  readonly prevKv: boolean | undefined;
  /** Revisions from 2 on. Both are included. */
  readonly first: number;
  readonly last: number;
}

/**
 * Visits the events of past revisions, oldest first, while `visit` returns true. Resolves with 0,
 * or with the revision of a compaction that reaches into the window. Rejects with `StatusError`.
 */
export async function pastEvents(
  source: Source,
  { first, last, ...watched }: Window,
  visit: (event: api.Event) => boolean,
): Promise<number> {
  const stream = await source.watch();
  try {
    // A watch may start at the revision of a compaction, but may then miss its deletions.
    stream.send({ createRequest: { ...watched, startRevision: first - 1, fragment: true } });
    for (;;) {
      const answer = await nextAnswer(stream);
      if (answer.compactRevision > 0) return answer.compactRevision;
      if (answer.canceled) throw refusalOf(answer);
      for (const event of answer.events) {
        const revision = event.kv!.modRevision;
        if (revision > last || (revision >= first && !visit(event))) return 0;
      }
      const reached = answer.events.at(-1)?.kv!.modRevision ?? answer.header!.revision;
      if (reached >= last && !answer.created && !answer.fragment) return 0;
    }
  } finally {
    stream.cancel();
  }
}

async function nextAnswer(stream: WatchStream): Promise<api.WatchResponse> {
  const { promise, resolve, reject } = Promise.withResolvers<api.WatchResponse | undefined>();
  let asks = 0;
  const timer = every(ASK_MS, () => {
    if (++asks <= ASKS_MAX) return stream.send({ progressRequest: {} });
    reject(new StatusError(CODE.unavailable, "the server does not say how far a watch has come"));
  });
  stream.next().then(resolve, reject);
  const answer = await promise.finally(() => timer.stop());
  if (answer === undefined) throw new StatusError(CODE.unavailable, "the watch has ended early");
  return answer;
}

/** The refusal of a watch has the text of its error, but not the code. */
function refusalOf(answer: api.WatchResponse): StatusError {
  const error = whyCanceled(answer);
  const name = errorNameOf(error);
  return name === undefined ? error : new StatusError(fail(name).code, fail(name).message);
}
