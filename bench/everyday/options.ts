/** The command line. Each part has its own defaults. */
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import type { Program } from "../../test/lib/cluster/node.ts";
import { builtCommit } from "../lib/commit.ts";
import type { Contender } from "./sides.ts";

const text = { type: "string" } as const;
const NUMBERS = {
  rate: text,
  warm: text,
  settle: text,
  seconds: text,
  rounds: text,
  callers: text,
};

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    ...NUMBERS,
    disk: { ...text, default: "100iops,300iops,10ms" },
    against: { ...text, multiple: true, default: [] },
    "no-etcd": { type: "boolean", default: false },
  },
});

export const chosenParts: readonly string[] = positionals;
export const chosenDisks: readonly string[] = values.disk.split(",");

export function refuse(why: string): never {
  console.error(why);
  process.exit(2);
}

/** An option with commas between its numbers. */
export function numbers(name: keyof typeof NUMBERS, usual: readonly number[]): readonly number[] {
  return values[name]?.split(",").map((word) => positive(name, word)) ?? usual;
}

export function number(name: keyof typeof NUMBERS, usual: number): number {
  return values[name] === undefined ? usual : positive(name, values[name]);
}

function positive(name: string, word: string): number {
  if (/^[1-9]\d*$/.test(word)) return Number(word);
  return refuse(`--${name} takes whole numbers above 0, and has "${word}".`);
}

/** This checkout comes first. */
export function chosenContenders(): Contender[] {
  const kinds = values["no-etcd"] ? (["quord"] as const) : (["quord", "etcd"] as const);
  return [
    ...kinds.map((name) => ({ name, program: name })),
    ...values.against.map((name) => ({ name, program: programOf(name) })),
  ];
}

function programOf(against: string): Program {
  const path = resolve(against, "bin", "quord") as `/${string}`;
  if (existsSync(path)) return path;
  return builtCommit(against) ?? refuse(`"${against}" is neither a checkout nor a commit.`);
}
