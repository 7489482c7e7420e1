import { useEffect, useState } from "preact/hooks";
import {
  anyTextToBytes,
  bytesToAnyText,
  counted,
  EMPTY_BYTES,
  formatBytes,
} from "../../../../common/base/index.ts";
import type { FolderSpace, MemberInfo, SpaceStep } from "../../../console/api/cluster-types.ts";
import { Button, LinkButton } from "../../parts/button.tsx";
import { Bytes, formatNumber } from "../../parts/bytes.tsx";
import { Empty, Failure, Loading, Notice, ProblemNotice } from "../../parts/states.tsx";
import { type Column, Table } from "../../parts/table.tsx";
import { Text } from "../../parts/text.tsx";
import { getJson, type Problem, problemOf, useTimer } from "../../shell/api.ts";
import { keyOf } from "../../shell/bytes.ts";
import { href, navigate, useRoute } from "../../shell/router.ts";
import { parentOf } from "../keys/paths.ts";
import { formatShare } from "./format.ts";
import { largestOf } from "./members.tsx";
import { Meter } from "../../parts/meter.tsx";
import { idOf, sumOf, type Tally, withStep } from "./tally.ts";

/** A count pauses at these totals, until the user asks for the rest. */
const UNASKED = { keys: 20_000, bytes: 64_000_000 };
const RETRY_MS = 2000;

const spaceOf = (prefix: Uint8Array): string =>
  href("/cluster", { tab: "space", prefix: prefix.length > 0 ? prefix : undefined });

export function Space({ members }: { members: readonly MemberInfo[] }) {
  const prefix = useRoute().bytes("prefix") ?? EMPTY_BYTES;
  const text = bytesToAnyText(prefix);
  // The parent "/" is replaced by the top level, which shows the same rows.
  const above = parentOf(prefix);
  const parent = above.length === 1 ? EMPTY_BYTES : above;
  const largest = largestOf(members);
  const submit = (event: Event) => {
    event.preventDefault();
    const input = (event.currentTarget as HTMLFormElement).querySelector("input")!;
    navigate(spaceOf(anyTextToBytes(input.value)));
  };
  return (
    <>
      <form class="row" onSubmit={submit}>
        {prefix.length > 0 && (
          <LinkButton icon="arrow-left" label="One folder up" href={spaceOf(parent)} />
        )}
        <input
          key={text}
          class="grow mono"
          aria-label="Prefix"
          placeholder="All keys, or type a prefix"
          defaultValue={text}
        />
        <Button type="submit">Count</Button>
      </form>
      <Count key={text} prefix={prefix} />
      <p class="muted">
        These are the keys with their present values.{" "}
        {largest &&
          `The database has ${formatBytes(largest.usedBytes)} in use: it also keeps old values until a compaction, and its own structure.`}
      </p>
    </>
  );
}

/** Counts the space of a prefix, one request after the other. `resume` retries a failed step. */
function useCount(prefix: Uint8Array) {
  const [tally, setTally] = useState<Tally>();
  const [mode, setMode] = useState<"unasked" | "asked" | "stopped">("unasked");
  const [problem, setProblem] = useState<Problem>();
  const isLarge =
    tally !== undefined && (tally.keys >= UNASKED.keys || tally.bytes >= UNASKED.bytes);
  const isDone = tally !== undefined && tally.next === undefined;
  const isRunning = !isDone && !problem && (mode === "asked" || (mode === "unasked" && !isLarge));
  useEffect(() => {
    if (!isRunning) return undefined;
    const abort = new AbortController();
    const step = async () => {
      const begun = performance.now();
      const params = {
        prefix,
        from: tally?.next && keyOf(tally.next.from),
        limit: tally?.next?.limit,
      };
      const answer = await getJson<SpaceStep>("/api/cluster/space", params, abort.signal);
      // Pause as long as the step took, so that the count keeps a member busy at most half the
      // time.
      if (answer.next)
        await new Promise((resolve) => setTimeout(resolve, performance.now() - begun));
      if (!abort.signal.aborted) setTally(withStep(tally, answer, (row) => isLoose(row, prefix)));
    };
    step().catch((error: unknown) => abort.signal.aborted || setProblem(problemOf(error)));
    return () => abort.abort();
  }, [isRunning, tally]);
  const resume = () => {
    setProblem(undefined);
    if (tally !== undefined) setMode("asked");
  };
  useTimer(() => setProblem(undefined), problem?.isTransient ? RETRY_MS : undefined);
  return { tally, problem, isRunning, resume, stop: () => setMode("stopped") };
}

const isLoose = (row: FolderSpace, prefix: Uint8Array): boolean =>
  keyOf(row).length === prefix.length;

function Count({ prefix }: { prefix: Uint8Array }) {
  const { tally, problem, isRunning, resume, stop } = useCount(prefix);
  if (tally === undefined) {
    const needs =
      "permission to read all keys of the prefix. Above, you can type one that you may read";
    return problem ? <Failure problem={problem} needs={needs} onRetry={resume} /> : <Loading />;
  }
  const { keys, bytes, next } = tally;
  if (keys === 0 && next === undefined)
    return (
      <Empty icon="folder" title="No key has this prefix">
        Type a shorter one.
      </Empty>
    );
  const button = (
    <Button icon={isRunning ? "pause" : "play"} onClick={isRunning ? stop : resume}>
      {isRunning ? "Pause" : "Count the rest"}
    </Button>
  );
  return (
    <>
      <ProblemNotice problem={problem} />
      {next === undefined ? (
        <h2>
          {counted(keys, "key")}, {formatBytes(bytes)}
        </h2>
      ) : (
        <Notice tone="accent" action={button}>
          <b>
            {formatNumber(keys)} of {counted(keys + next.keysLeft, "key")}
          </b>{" "}
          are counted, with {formatBytes(bytes)}. Counting reads every value, in small steps with
          pauses.
          <Meter share={keys / (keys + next.keysLeft)} />
        </Notice>
      )}
      <Folders tally={tally} prefix={prefix} />
    </>
  );
}

function Folders({
  tally: { folders, keys, bytes },
  prefix,
}: {
  tally: Tally;
  prefix: Uint8Array;
}) {
  const others = { keys: keys - sumOf(folders, "keys"), bytes: bytes - sumOf(folders, "bytes") };
  const name = (row: FolderSpace) => {
    if (row === others) return <span class="muted">All smaller folders</span>;
    if (isLoose(row, prefix))
      return <a href={href("/keys", { prefix })}>Keys outside these folders</a>;
    return (
      <a class="row-link" href={spaceOf(keyOf(row))}>
        <Text class="mono" value={keyOf(row)} charactersMax={200} />
      </a>
    );
  };
  const share = (row: FolderSpace) => (
    <span class="share">
      <Meter share={row.bytes / bytes} />{" "}
      <span class="number muted">{formatShare(row.bytes / bytes)}</span>
    </span>
  );
  const columns: readonly Column<FolderSpace>[] = [
    { title: "Folder", cell: name },
    { title: "Keys", isRight: true, cell: (row) => formatNumber(row.keys) },
    { title: "Size", isRight: true, cell: (row) => <Bytes value={row.bytes} /> },
    { title: "Share", isRight: true, isOptional: true, cell: share },
  ];
  return (
    <Table
      label="Space by folder"
      columns={columns}
      rows={others.keys > 0 ? [...folders, others] : folders}
      rowKey={idOf}
    />
  );
}
