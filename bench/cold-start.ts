/**
 * The start of a used store after a reboot, on a disk of 300 IOPS, beside etcd. `Plan` in
 * figures/reboot.ts explains the options.
 *
 *   npm run bench -- cold-start [--mib N] [--value-bytes N] [--aged-by quord|etcd]
 *                               [--memory-mib N] [--read-ms N] [--rounds N] [--evict]
 */
import { parseArgs } from "node:util";
import { type Kind, needPeer } from "../test/lib/binaries.ts";
import { enterOwnMounts } from "./everyday/volume.ts";
import { LOAD_LABELS, METRIC_LABELS } from "./figures/labels.ts";
import { quantity } from "./figures/pages/format.ts";
import { reboot, USED_STORE } from "./figures/reboot.ts";
import { figuresOf, type Round } from "./figures/results.ts";
import { CORES, table, times } from "./lib/report.ts";

const KINDS: readonly Kind[] = ["quord", "etcd"];
const TEXT = { type: "string" } as const;

const { values } = parseArgs({
  options: {
    mib: TEXT,
    "value-bytes": TEXT,
    "aged-by": TEXT,
    "memory-mib": TEXT,
    "read-ms": TEXT,
    rounds: TEXT,
    evict: { type: "boolean" },
  },
});

function refuse(why: string): never {
  console.error(why);
  process.exit(2);
}

function count(name: Exclude<keyof typeof values, "evict">): number | undefined {
  const text = values[name];
  if (text === undefined) return undefined;
  return /^[1-9]\d*$/.test(text) ? Number(text) : refuse(`--${name} takes a whole number above 0.`);
}

const agedBy = KINDS.find((kind) => kind === values["aged-by"]);
if (agedBy !== values["aged-by"]) refuse("--aged-by takes quord or etcd.");
const rounds = count("rounds") ?? 3;
const readMs = count("read-ms");
const measure = reboot({
  ...USED_STORE,
  loads: values.evict ? ["cold-directory", "evicted"] : USED_STORE.loads,
  fileMib: count("mib") ?? USED_STORE.fileMib,
  valueBytes: count("value-bytes") ?? USED_STORE.valueBytes,
  memoryMib: count("memory-mib"),
  readMs,
  agedBy,
});
needPeer("etcd");
enterOwnMounts();

const all: Record<Kind, Round[]> = { quord: [], etcd: [] };
for (let round = 1; round <= rounds; round++) {
  for (const kind of round % 2 === 1 ? KINDS : KINDS.toReversed()) {
    all[kind].push(await measure(kind, 1));
  }
}
const rows = figuresOf({ quord: all.quord, rival: all.etcd }).map(
  ({ load, metric, quord, rival }) => [
    `${LOAD_LABELS[load]}: ${METRIC_LABELS[metric].name}`,
    quantity(quord, metric).trim(),
    quantity(rival!, metric).trim(),
    times(quord / rival!),
  ],
);
const disk = readMs === undefined ? "300 IOPS" : `${readMs} ms for a read`;
console.log(table([`cold start at ${disk}`, "quord", "etcd", "ratio"], rows));
console.log(`\n${CORES}, medians of ${rounds} rounds`);
// The servers of the slow disks run until their volumes are removed, which the exit does.
process.exit(0);
