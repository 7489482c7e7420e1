/** A live feed of the changes below a prefix. */
import { useEffect, useRef, useState } from "preact/hooks";
import { bytesToKey, counted } from "../../../../common/base/index.ts";
import { Badge, type Tone } from "../../parts/badge.tsx";
import { Button } from "../../parts/button.tsx";
import { Text } from "../../parts/text.tsx";
import { Time, useNow } from "../../parts/time.tsx";
import { lost, useLoad } from "../../shell/api.ts";
import { liveState, useLive, useRetryWhileDenied } from "../../shell/live.ts";
import { href, useRoute } from "../../shell/router.ts";
import { useSession } from "../../shell/session.ts";
import { useStore } from "../../shell/store.ts";
import { useThrottled } from "./listing.ts";
import { latestChanges, type PastChange } from "./past-changes.ts";

const LINES_MAX = 30;
const RATE_MS = 2000;
/** The history is asked at most so often for the authors of new lines, or for missed lines. */
const HISTORY_MS = 1000;

type Line = PastChange;

const NO_LINES: readonly Line[] = [];

/**
 * The latest changes below a prefix. Give it the prefix as its Preact `key`, so that a new prefix
 * resets its state.
 */
export function Feed({ prefix }: { prefix: Uint8Array }) {
  const { server } = useSession();
  const firstGap = useRef<number | undefined>(undefined);
  // etcd has to replay its history, so it is asked only for what the stream has missed.
  const earlier = useLoad(async (signal) => {
    const since = server === "etcd" ? firstGap.current : undefined;
    if (server === "etcd" && since === undefined) return [];
    return await latestChanges({ prefix, since, limit: LINES_MAX }, { signal });
  }, []);
  const reloadEarlier = useThrottled(earlier.reload, HISTORY_MS);
  useRetryWhileDenied(earlier);
  const [heard, setHeard] = useState(NO_LINES);
  const [paused, setPaused] = useState<readonly Line[] | undefined>(undefined);
  const counts = useRef<{ time: number; count: number }[]>([]);
  useLive(prefix, ({ changes, hasGap, since }) => {
    if (hasGap) {
      firstGap.current ??= since;
      reloadEarlier();
    }
    const time = Date.now();
    counts.current = [
      ...counts.current.filter((one) => one.time > time - RATE_MS),
      { time, count: changes.length },
    ];
    const lines = changes
      .slice(-LINES_MAX)
      .map(({ type, key, revision, version }) => ({ type, key, revision, version, time }));
    setHeard((old) => [...lines.toReversed(), ...old].slice(0, LINES_MAX));
  });
  const authors = useAuthors(prefix, server === "quord" ? heard : NO_LINES);
  const named = (line: Line): Line => ({ ...line, author: authors.get(line.revision) });
  const latest = paused ?? joined(heard.map(named), earlier.data ?? []);
  const lines = earlier.problem?.status === 403 ? NO_LINES : latest;
  return (
    <section class="feed" aria-label="Latest changes">
      <div class="feed-head">
        <h2>Latest changes</h2>
        <Pulse counts={counts.current} isPaused={paused !== undefined} />
        <span class="grow" />
        <Button
          kind="quiet"
          isSmall
          icon={paused ? "play" : "pause"}
          onClick={() => setPaused(paused ? undefined : lines)}
        >
          {paused ? "Resume" : "Pause"}
        </Button>
      </div>
      {lines.length === 0 ? (
        <p class="feed-empty muted">Changes in a folder that you may read appear here at once.</p>
      ) : (
        <ol>
          {lines.map((line, at) => (
            <FeedLine key={at} line={line} />
          ))}
        </ol>
      )}
    </section>
  );
}

/** The newest lines of two lists, which both begin with their newest. `heard` may have gaps. */
function joined(heard: readonly Line[], read: readonly Line[]): Line[] {
  const idOf = ({ revision, key }: Line): string => `${revision} ${bytesToKey(key)}`;
  const ids = new Set(heard.map(idOf));
  const all = [...heard, ...read.filter((line) => !ids.has(idOf(line)))];
  return all.sort((a, b) => b.revision - a.revision).slice(0, LINES_MAX);
}

/**
 * The authors of the feed's changes, by revision. Watch events have no authors, so the history is
 * asked for those of new changes. Known authors are kept, since with large values a page of the
 * history has only the newest changes.
 */
function useAuthors(prefix: Uint8Array, lines: readonly Line[]): Map<number, string | undefined> {
  const [authors] = useState(() => new Map<number, string | undefined>());
  const unnamed = lines.findLast(({ revision }) => !authors.has(revision));
  const { reload } = useLoad(async (signal) => {
    if (unnamed === undefined) return;
    const found = await latestChanges(
      { prefix, since: unnamed.revision - 1, limit: LINES_MAX },
      { signal, pagesMax: 1 },
    );
    for (const { revision, author } of found) authors.set(revision, author);
    for (const revision of authors.keys())
      if (revision < lines.at(-1)!.revision) authors.delete(revision);
  }, []);
  const reloadSoon = useThrottled(reload, HISTORY_MS);
  useEffect(() => void (unnamed && reloadSoon()), [lines[0]?.revision]);
  return authors;
}

function Pulse({
  counts,
  isPaused,
}: {
  counts: readonly { time: number; count: number }[];
  isPaused: boolean;
}) {
  const state = useStore(liveState);
  const isLost = useStore(lost) !== undefined;
  const since = useNow(1000) - RATE_MS;
  const recent = counts.reduce((sum, { time, count }) => sum + (time > since ? count : 0), 0);
  const perSecond = Math.floor(recent / (RATE_MS / 1000));
  if (state === "refused") return <Badge icon="lock">not allowed</Badge>;
  if (state === "off" || isLost) return <Badge>connecting</Badge>;
  return (
    <>
      {isPaused ? (
        <Badge>paused</Badge>
      ) : (
        <Badge tone="success" icon="pulse">
          live
        </Badge>
      )}
      {perSecond > 1 && (
        <span class="small muted number">{counted(perSecond, "change")} a second</span>
      )}
    </>
  );
}

function FeedLine({ line: { type, key, revision, version, time, author } }: { line: Line }) {
  const route = useRoute();
  const [word, tone]: [string, Tone] =
    type === "delete"
      ? ["deleted", "danger"]
      : version === 1
        ? ["created", "success"]
        : ["changed", "accent"];
  return (
    <li>
      <a href={type === "delete" ? href("/history", { key }) : route.with({ key })}>
        <span class={`feed-word toned tone-${tone}`}>{word}</span>
        <span class="key-name grow mono">
          <Text value={key} charactersMax={200} />
        </span>
        {author && (
          <span class="feed-author truncate">
            <Text value={author} charactersMax={40} />
          </span>
        )}
        <span class="muted number optional">rev {revision}</span>
        <span class="muted feed-time">{time !== undefined && <Time value={time} />}</span>
      </a>
    </li>
  );
}
