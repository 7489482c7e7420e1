/** The ways in which quord and its rival share a round. */
import type { Kind } from "../../test/lib/binaries.ts";
import type { RivalName, Round, Side } from "./results.ts";

/** Measures one round on fresh members. `scale` is 1, or a small fraction for a quick run. */
export type Measure = (kind: Kind, scale: number) => Promise<Round>;
/** The same, for code that knows only one program. */
export type MeasureOne = (scale: number) => Promise<Round>;

export interface Part {
  /** Measures one round of both programs. If they take turns, `first` begins. */
  readonly measure: (scale: number, first: Side) => Promise<Record<Side, Round>>;
  readonly rival?: RivalName;
  readonly rounds?: number;
  /** The servers take fixed ports, so the part runs in a network namespace. That needs root. */
  readonly hasOwnNetwork?: boolean;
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
  return { rival: "Consul", measure: inTurn(quord, consul), hasOwnNetwork: true };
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

function inTurn(quord: MeasureOne, rival: MeasureOne): Part["measure"] {
  return async (scale, first) =>
    first === "quord"
      ? { quord: await quord(scale), rival: await rival(scale) }
      : { rival: await rival(scale), quord: await quord(scale) };
}
