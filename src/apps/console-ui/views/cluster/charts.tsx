import type { MemberInfo } from "../../../console/api/cluster-types.ts";
import { Notice } from "../../parts/states.tsx";
import { Text, visibleText } from "../../parts/text.tsx";
import { formatSeconds } from "../../parts/time.tsx";
import { formatLatency, formatRate, formatSize } from "./format.ts";
import { nameOf } from "./members.tsx";
import {
  type Measure,
  type Point,
  pointsOf,
  quantile,
  roundUp,
  type Sample,
  WINDOW_MS,
} from "./series.ts";

interface Kind {
  readonly title: string;
  readonly unit: string;
  readonly measure: Measure;
  readonly format: (value: number) => string;
  /** The axis reaches at least this value, so that noise does not fill the chart. */
  readonly topMin: number;
}

const rate =
  (counter: "reads" | "writes" | "sentBytes"): Measure =>
  (now, before, seconds) =>
    (now[counter] - before[counter]) / seconds;

const latency = (title: string, histogram: "requests" | "logSyncs"): Kind => ({
  title,
  unit: "99th percentile",
  measure: (now, before) => quantile(now[histogram], before[histogram], 0.99),
  format: formatLatency,
  topMin: 0.01,
});

const REQUESTS = latency("Request latency", "requests");

const KINDS: readonly Kind[] = [
  { title: "Reads", unit: "a second", measure: rate("reads"), format: formatRate, topMin: 10 },
  { title: "Writes", unit: "a second", measure: rate("writes"), format: formatRate, topMin: 10 },
  {
    title: "Sent to clients",
    unit: "a second",
    measure: rate("sentBytes"),
    format: formatSize,
    topMin: 10_000,
  },
  REQUESTS,
  latency("Disk sync", "logSyncs"),
  {
    title: "Memory",
    unit: "resident",
    measure: (now) => now.memoryBytes,
    format: formatSize,
    topMin: 1e6,
  },
];

/** The time axis grows by these steps, up to `WINDOW_MS`. */
const SPANS_MS = [10_000, 30_000, 60_000, 120_000];
/** The number of line styles in cluster.css, each with its own colour and pattern of dashes. */
const STYLES = 5;

interface Props {
  readonly members: readonly MemberInfo[];
  readonly samples: readonly Sample[];
}

export function Charts({ members, samples }: Props) {
  const known = samples.flatMap((sample) => sample.members.flatMap(({ metrics }) => metrics ?? []));
  if (known.length === 0) {
    return (
      <Notice>
        There are no charts, because no member's metrics are at hand. The findings above say why.
      </Notice>
    );
  }
  const isOld = ({ status }: MemberInfo) => /^etcd 3\.[0-6]\./.test(status?.version ?? "");
  const lack = members.some(isOld) ? "etcd reports this since 3.7" : undefined;
  return (
    <section class="charts" aria-label="Charts">
      {KINDS.map((kind) => (
        <Chart
          key={kind.title}
          kind={kind}
          members={members}
          samples={samples}
          lack={kind === REQUESTS ? lack : undefined}
        />
      ))}
    </section>
  );
}

function Chart({ kind, members, samples, lack }: Props & { kind: Kind; lack: string | undefined }) {
  const { title, unit, format } = kind;
  const lines = members.map((member, at) => {
    const points = pointsOf(samples, member.id, kind.measure);
    const last = points.at(-1)?.value;
    return {
      member,
      points,
      style: `line line-${(at % STYLES) + 1}`,
      now: last === undefined ? "–" : format(last),
    };
  });
  const values = lines.flatMap(({ points }) => points.flatMap(({ value }) => value ?? []));
  const top = roundUp(Math.max(kind.topMin, ...values));
  const endMs = samples.at(-1)!.timeMs;
  const spanMs = SPANS_MS.find((span) => span >= endMs - samples[0]!.timeMs) ?? WINDOW_MS;
  const span = formatSeconds(spanMs / 1000);
  const peak = values.length === 0 ? "no values" : `at most ${format(Math.max(...values))}`;
  const empty = lack ?? (samples.length < 2 ? "Measuring…" : "None in this time");
  return (
    <figure class="card chart">
      <figcaption>
        <b>{title}</b> <span class="muted">{unit}</span>
      </figcaption>
      <div class="plot small muted">
        <div class="plot-values" aria-hidden="true">
          <span>{format(top)}</span>
          <span>{format(top / 2)}</span>
          <span>0</span>
        </div>
        <svg
          viewBox="0 0 100 100"
          preserveAspectRatio="none"
          role="img"
          aria-label={`${title} of the last ${span}: ${peak}`}
        >
          <path class="plot-grid" d="M0 0H100M0 50H100M0 100H100" />
          {lines.map(({ member, points, style, now }) => (
            <path key={member.id} class={style} d={pathOf(points, { endMs, spanMs, top })}>
              <title>{`${visibleText(nameOf(member))}: ${now}`}</title>
            </path>
          ))}
        </svg>
        {values.length === 0 && <p class="plot-empty">{empty}</p>}
        <div class="plot-times" aria-hidden="true">
          <span>{span} ago</span>
          <span>now</span>
        </div>
      </div>
      <ul class="legend small">
        {lines.map(({ member, style, now }) => (
          <li key={member.id}>
            <svg aria-hidden="true">
              <path class={style} d="M1 4H23" />
            </svg>
            <Text class="muted" value={nameOf(member)} charactersMax={24} />{" "}
            <span class="number">{now}</span>
          </li>
        ))}
      </ul>
    </figure>
  );
}

function pathOf(
  points: readonly Point[],
  { endMs, spanMs, top }: Record<"endMs" | "spanMs" | "top", number>,
): string {
  const steps = points.map(({ sinceMs, timeMs, value }, at) => {
    if (value === undefined) return "";
    const place = (ms: number) =>
      [1 - (endMs - ms) / spanMs, 1 - value / top].map((share) => (share * 100).toFixed(2));
    const start = points[at - 1]?.value === undefined ? `M${place(sinceMs)}` : "";
    return `${start}L${place(timeMs)}`;
  });
  return steps.join("");
}
