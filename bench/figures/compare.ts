/** The ways in which quord and its rival share a round. */
import type { Kind } from "../../test/lib/binaries.ts";
import type { LoadName } from "./labels.ts";
import type { RivalName, Round, Side, Values } from "./results.ts";

/** Measures one round on fresh members. `scale` is 1, or a small fraction for a quick run. */
export type Measure = (kind: Kind, scale: number) => Promise<Round>;
/** The same, for code that knows only one program. */
export type MeasureOne = (scale: number) => Promise<Round>;
/** The same, for code that runs both programs. Yields each load with quord's and etcd's values. */
export type MeasureBoth = (scale: number) => AsyncIterable<[LoadName, readonly Values[]]>;

export interface Part {
  /** Measures one round of both programs. If they take turns, `first` begins. */
  readonly measure: (scale: number, first: Side) => Promise<Record<Side, Round>>;
  readonly rival?: RivalName;
  readonly rounds?: number;
  /** A part with fixed ports or with mounts runs in a namespace of its own. That needs root. */
  readonly namespace?: "net" | "mount";
}

export function alone(measure: Measure): Part {
  return { measure: async (scale) => ({ quord: await measure("quord", scale), rival: {} }) };
}

export function besideEtcd(measure: Measure): Part {
  const quord: MeasureOne = (scale) => measure("quord", scale);
  const etcd: MeasureOne = (scale) => measure("etcd", scale);
  return { rival: "etcd", measure: inTurn(quord, etcd) };
}

export function besideConsul(quord: MeasureOne, consul: MeasureOne): Part {
  return { rival: "Consul", measure: inTurn(quord, consul), namespace: "net" };
}

/** Both programs begin each step together. With light loads, turns differ more than programs do. */
export function withEtcdAtOnce(steps: readonly Measure[]): Part {
  return {
    rival: "etcd",
    async measure(scale) {
      const both: Record<Side, Round> = { quord: {}, rival: {} };
      for (const step of steps) {
        const [quord, etcd] = await Promise.all([step("quord", scale), step("etcd", scale)]);
        Object.assign(both.quord, quord);
        Object.assign(both.rival, etcd);
      }
      return both;
    },
  };
}

/** Each member of both programs mounts a file system of its own. */
export function withEtcdOnVolumes(loads: MeasureBoth): Part {
  return {
    rival: "etcd",
    namespace: "mount",
    async measure(scale) {
      const both: Record<Side, Round> = { quord: {}, rival: {} };
      for await (const [load, [quord, etcd]] of loads(scale)) {
        both.quord[load] = quord!;
        both.rival[load] = etcd!;
      }
      return both;
    },
  };
}

function inTurn(quord: MeasureOne, rival: MeasureOne): Part["measure"] {
  return async (scale, first) =>
    first === "quord"
      ? { quord: await quord(scale), rival: await rival(scale) }
      : { rival: await rival(scale), quord: await quord(scale) };
}
