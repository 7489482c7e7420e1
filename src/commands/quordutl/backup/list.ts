import { formatBytes } from "../../../common/base/index.ts";
import { EXIT, Exit, type View } from "../../../common/command-line/index.ts";
import { formatTime, shownZone } from "../../../common/points/index.ts";
import {
  gapText,
  type KeyNeed,
  keyNeedsOf,
  ownersOf,
  retentionText,
  rootOf,
  sharingWarning,
  type Timeline,
} from "../../../storage/archive/index.ts";
import { defineSub } from "../define.ts";
import { SOURCE_FLAGS, type Source, withSource } from "./source.ts";

interface Boundary {
  readonly revision: number;
  readonly timeMs: number;
}

/**
 * A period of a timeline. In a gap, the states at `from` and at `to` can be restored, and only
 * those between them are lost.
 */
interface Period {
  readonly from: Boundary;
  readonly to: Boundary;
  /** Why the period cannot be restored; undefined if it can. */
  readonly gap?: string | undefined;
}

export const list = defineSub({
  use: "list <destination>",
  short: "Show which times and revisions can be restored",
  long: `
Prints each timeline with the periods that can be restored, and the gaps
between them, which keys they need, and the retention. This command reads the
names of the objects, and needs no key; "backup verify" reads their content.`,
  example: `
quordutl backup list backups`,
  flags: SOURCE_FLAGS,
  run: async (invocation, flags) => {
    if (invocation.args.length !== 1)
      throw new Exit(EXIT.badArgs, "backup list needs one destination");
    invocation.context.requireFormat("simple", "json", "table");
    await withSource(invocation, flags, (source) => {
      const warning = sharingWarning(source.catalog);
      if (warning !== undefined) source.utl.err(`Warning: ${warning}\n`);
      source.utl.show(viewOf(source));
    });
  },
});

function periodsOf(timeline: Timeline): Period[] {
  const end = { revision: timeline.lastRevision, timeMs: timeline.lastMs };
  return timeline.spans.flatMap((span): Period[] => {
    const kept = { from: span.first, to: { revision: span.lastRevision, timeMs: span.lastMs } };
    const gap = timeline.gaps.find(({ after }) => after === span);
    // A backup of etcd has only snapshots, so the gaps between them are expected and not shown.
    if (gap === undefined || timeline.segments.length === 0) return [kept];
    return [kept, { from: kept.to, to: gap.until ?? end, gap: gapText(gap) }];
  });
}

function bytesOf({ snapshots, segments }: Timeline): number {
  return [...snapshots, ...segments].reduce((sum, { bytes }) => sum + bytes, 0);
}

/** The encryption keys that a timeline needs; none if it is not encrypted. */
function keysOf(timeline: Timeline): KeyNeed[] {
  return keyNeedsOf(timeline).filter(({ keyIds }) => keyIds.some((id) => id !== "plain"));
}

function viewOf({ archive, catalog }: Source): View {
  const { clusterId, timelines, retention } = catalog;
  const owners = ownersOf(catalog);
  const isShared = new Set(timelines.map((one) => owners.get(rootOf(one)))).size > 1;
  const ownerOf = (one: Timeline): string | undefined =>
    isShared ? owners.get(rootOf(one)) : undefined;
  const zone = shownZone();
  const time = ({ timeMs }: Boundary) => formatTime(timeMs, zone);
  const lineOf = ({ from, to, gap }: Period): string => {
    const [revisions, times] = [
      `${from.revision} to ${to.revision}`,
      `${time(from)} to ${time(to)}`,
    ];
    if (gap !== undefined) return `  GAP from revision ${revisions}, ${times}: ${gap}`;
    if (from.timeMs === to.timeMs && from.revision === to.revision) {
      return `  revision ${from.revision}, ${time(from)}`;
    }
    return `  revisions ${revisions}, ${times}`;
  };
  const keyLineOf = ({ keyIds, from, to }: KeyNeed): string =>
    `  ${keyIds.length > 1 ? "keys" : "key"} ${keyIds.join(" and ")} for${lineOf({ from, to }).slice(1)}`;
  const cluster = clusterId!.toString(16);
  return {
    simple: (page) => {
      page.line(`Cluster ${cluster}${zone.name === undefined ? "" : `; times in ${zone.name}`}`);
      page.line(`Retention: ${retention ? retentionText(retention.keepMs) : "not recorded"}`);
      const given = archive.keys.map(({ id }) => id);
      if (given.length > 0) page.line(`Keys in the key file, in its order: ${given.join(", ")}`);
      for (const timeline of timelines) {
        const { id, snapshots, segments } = timeline;
        const objects = `snapshots: ${snapshots.length}, segments of the log: ${segments.length}`;
        page.line(`Timeline ${id} (${objects}, ${formatBytes(bytesOf(timeline))})`);
        if (isShared) page.line(`  owner ${ownerOf(timeline)}`);
        for (const period of periodsOf(timeline)) page.line(lineOf(period));
        for (const need of keysOf(timeline)) page.line(keyLineOf(need));
        if (snapshots.length === 0) page.line("  nothing can be restored: its snapshot is missing");
      }
    },
    json: () => ({
      clusterId: cluster,
      // As in `--retention`, 0 means for ever.
      retentionSeconds: retention && (retention.keepMs === Infinity ? 0 : retention.keepMs / 1000),
      timelines: timelines.map((one) => ({ ...jsonOf(one), owner: ownerOf(one) })),
    }),
    table: () => ({
      header: ["timeline", "from revision", "to revision", "from", "to", "restorable"],
      rows: timelines.flatMap((timeline) =>
        periodsOf(timeline).map(({ from, to, gap }) =>
          [timeline.id, from.revision, to.revision, time(from), time(to), !gap].map(String),
        ),
      ),
    }),
  };
}

function jsonOf(timeline: Timeline): object {
  const boundary = ({ revision, timeMs }: Boundary) => ({
    revision,
    time: new Date(timeMs).toISOString(),
  });
  const range = ({ from, to, gap }: Period) => ({
    from: boundary(from),
    to: boundary(to),
    ...(gap && { reason: gap }),
  });
  const periods = periodsOf(timeline);
  return {
    id: timeline.id,
    restorable: periods.filter(({ gap }) => !gap).map(range),
    gaps: periods.filter(({ gap }) => gap).map(range),
    snapshots: timeline.snapshots.map(boundary),
    keys: keysOf(timeline).map((need) => ({
      keyIds: need.keyIds,
      from: boundary(need.from),
      to: boundary(need.to),
    })),
    segments: timeline.segments.length,
    bytes: bytesOf(timeline),
  };
}
