import { useRef, useState } from "preact/hooks";
import { bytesToKey, textToBytes } from "../../../../common/base/index.ts";
import { useLastLoaded } from "../../parts/pager.tsx";
import { getJson, type Load, usePoll } from "../../shell/api.ts";
import { href, type Params } from "../../shell/bytes.ts";
import { liveState, useLive } from "../../shell/live.ts";
import { useStore } from "../../shell/store.ts";

const DIRECTORY = textToBytes("services");
/**
 * The pause before the next read. `changed`: a key has changed. `withoutStream`: there is no event
 * stream to report changes. `idle`: the stream has reported no change.
 */
const PAUSE_MS = { changed: 300, withoutStream: 2000, idle: 60_000 };
/**
 * Reading a large directory is expensive, so a pause is at least this many times as long as a read.
 */
const PAUSE_PER_READ = 4;

/** Loads one service or all of them, and loads again when their keys change. */
export function useDirectory<T>(path: string, params: Params & { name?: string }): Load<T> {
  const [hasChanged, setChanged] = useState(false);
  const part = params.name === undefined ? "/" : `/${params.name}/`;
  useLive(DIRECTORY, ({ changes, hasGap }) => {
    if (hasGap || changes.some(({ key }) => bytesToKey(key).includes(part))) setChanged(true);
  });
  const pause = useStore(liveState) === "live" ? PAUSE_MS.idle : PAUSE_MS.withoutStream;
  const readMs = useRef(0);
  const read = async (signal: AbortSignal) => {
    setChanged(false);
    const begun = performance.now();
    const answer = await getJson<T>(path, params, signal);
    // The time is capped, since a read that has waited for an election says nothing about its cost.
    readMs.current = Math.min(performance.now() - begun, PAUSE_MS.withoutStream);
    return answer;
  };
  const pauseMs = Math.max(hasChanged ? PAUSE_MS.changed : pause, PAUSE_PER_READ * readMs.current);
  return useLastLoaded(usePoll(read, [href(path, params)], pauseMs));
}
