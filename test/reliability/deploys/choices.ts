/** What a seed chooses, apart from its faults: the fleet, the files and the command lines. */
import { Prng } from "../../../src/common/base/index.ts";
import { FLAWS, type MachineOptions } from "./machine.ts";
import type { Order, WorldKind } from "./world.ts";

export class Choices extends Prng {
  readonly fleet: readonly MachineOptions[];
  readonly isFolder: boolean;
  readonly hasParts: boolean;
  #files = 0;
  #joiners = 0;

  constructor(seed: number, { isMixed, hasParts }: Pick<WorldKind, "isMixed" | "hasParts">) {
    super(seed);
    const fleet = Array.from({ length: 2 + this.below(3) }, (_, i) => `m${i + 1}`);
    const plain = isMixed || this.oneIn(2) ? ["plain"] : [];
    this.isFolder = !this.oneIn(3);
    this.hasParts = hasParts && this.isFolder && seed % 5 < 2;
    this.fleet = [...fleet, ...plain].map((name) => this.#machine(name));
  }

  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)]!;
  }

  joiner(): MachineOptions {
    return this.#machine(`new${++this.#joiners}`);
  }

  /** A new file. A bad one fails on one machine, which may have yet to join, or on all. */
  file({ isBad }: { readonly isBad: boolean }): string {
    const name = `f${++this.#files}`;
    if (!isBad) return name;
    const all = [...this.fleet, { name: "new1", takesStages: true }];
    const flaw = this.pick(FLAWS);
    const victims = this.oneIn(4) ? all : [this.pick(all)];
    const flaws = victims.map((it) => `${it.takesStages ? flaw : "reload"}:${it.name}`);
    return [name, ...flaws].join(" ");
  }

  deploy(): Order {
    const names = this.fleet.filter(({ takesStages }) => takesStages).map(({ name }) => name);
    const machines = this.oneIn(4) ? [...new Set([this.pick(names), this.pick(names)])] : undefined;
    const skip = machines === undefined && this.oneIn(8) ? [this.pick(names)] : [];
    const [file, batch] = [
      this.file({ isBad: this.below(5) < 3 }),
      this.pick(["25%", "2", "100%"]),
    ];
    return { kind: "deploy", file, batch, skip, machines };
  }

  #machine(name: string): MachineOptions {
    const layout = this.isFolder ? this.pick(["folder", "folder", "group"] as const) : "key";
    return { name, takesStages: name !== "plain", layout };
  }
}
