/**
 * The files of a run, and what they do to a machine. A file is one line, such as `f3 check:m2`: a
 * unique name, and then its flaws. The machine's program is the file `loads`, to which each
 * successful reload appends the file. While the file `down` exists, the program has crashed.
 *
 * In a run with a folder, each version also has the keys `twin` and `only-NAME`. A reload that
 * finds them of another version appends a line that no rule allows. A run with parts has large keys
 * too, which sort before `settings` and between it and `twin`, so that those land in different parts.
 */
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { PARTS, type Scope } from "./world.ts";

export const FOLDER = "shop/";
export const KEY = "shop/settings";

/**
 * With `late`, the health check passes a few times after the reload, and then fails. With `flap`,
 * the program keeps crashing and returning: each second run fails, so no two in a row do.
 */
export const FLAWS = ["check", "reload", "health", "late", "flap"] as const;
export type Flaw = (typeof FLAWS)[number];
export const LATE_PASSES = 3;
/** What a reload appends if the folder is empty. */
export const NO_FILES = "no-files";

/** The files of a version, by their names in the folder. */
export function filesOf(file: string, { isFolder, hasParts }: Scope): string[][] {
  const name = file.split(" ")[0]!;
  const others = isFolder ? ["twin", `only-${name}`] : [];
  const bulk = hasParts ? ["bulk", "spare-1", "spare-2"] : [];
  return [
    ["settings", file],
    ...others.map((other) => [other, name]),
    ...bulk.map((other) => [other, name.padEnd(PARTS.fileBytes)]),
  ];
}

export function flawOf(file: string, machine: string): Flaw | undefined {
  return FLAWS.find((flaw) => file.split(" ").includes(`${flaw}:${machine}`));
}

/** `late` and `flap` files work for a while, so a command may rightly have seen them working. */
export function neverWorks(file: string, machine: string): boolean {
  return !["late", "flap"].includes(flawOf(file, machine) ?? "late");
}

export interface MachineOptions {
  readonly name: string;
  /** A machine that takes no stages has no health check either. */
  readonly takesStages: boolean;
  /** The agent's entries: one key, a group of two keys, or a prefix that becomes a folder. */
  readonly layout: "key" | "group" | "folder";
}

export class Machine implements MachineOptions {
  readonly name: string;
  readonly takesStages: boolean;
  readonly layout: MachineOptions["layout"];
  readonly dir: string;
  readonly target: string;

  constructor({ name, takesStages, layout }: MachineOptions, dir: string) {
    [this.name, this.takesStages, this.dir] = [name, takesStages, dir];
    this.layout = layout;
    this.target = join(dir, "conf", "settings");
    mkdirSync(join(dir, "conf"));
  }

  get isDown(): boolean {
    return existsSync(join(this.dir, "down"));
  }

  set isDown(isDown: boolean) {
    if (isDown) writeFileSync(join(this.dir, "down"), "");
    else rmSync(join(this.dir, "down"));
  }

  get file(): string | undefined {
    try {
      return readFileSync(this.target, "utf8");
    } catch {
      return undefined;
    }
  }

  /** The last one is in force. */
  get loads(): string[] {
    const path = join(this.dir, "loads");
    return existsSync(path) ? readFileSync(path, "utf8").split("\n").slice(0, -1) : [];
  }

  /** The agent's entries. Their commands run in `dir`, and the first one has the health check. */
  get entries() {
    const { layout, target } = this;
    const checked = layout === "folder" ? ['"$0/settings"', "{folder}"] : ['"$0"', "{file}"];
    const check = ["sh", "-c", `${this.#has("check", checked[0]!)} && exit 1; :`, checked[1]!];
    const load = [
      `[ -e conf/settings ] || { echo ${NO_FILES} >> loads; exit; }`,
      `${this.#has("reload", "conf/settings")} && exit 1`,
      layout !== "key" && 'read -r twin < conf/twin; [ "$twin" = "${f%% *}" ] || f="a mix with $f"',
      layout === "folder" && 'set -- conf/only-*; [ "$*" = "conf/only-$twin" ] || f="$* with $f"',
      layout === "folder" &&
        'for p in conf/bulk conf/spare-*; do [ -e "$p" ] || continue; read -r v < "$p"; ' +
          '[ "$v" = "$twin" ] || f="$p of $v with $f"; done',
      'echo "$f" >> loads',
    ];
    const reporting = this.takesStages ? { stages: true } : { report: true };
    const common = { reload: ["sh", "-c", load.filter(Boolean).join("\n")], ...reporting };
    const folder = join(this.dir, "conf");
    if (layout === "folder") return [{ prefix: FOLDER, target: folder, check, ...common }];
    if (layout === "key") return [{ key: KEY, target, check, ...common }];
    return [
      { key: KEY, target, check, group: "all", ...common },
      { key: `${FOLDER}twin`, target: join(folder, "twin"), group: "all", ...common },
    ];
  }

  /** The health check, as a command. */
  get probe(): string[] {
    const script = [
      "[ ! -e down ] && tail -n 1 loads > in-force || exit 1",
      `${this.#has("health", "in-force")} && exit 1`,
      'n="probes-$(wc -l < loads)"; echo >> "$n"; runs=$(wc -l < "$n")',
      `${this.#has("flap", "in-force")} && exit $((1 - runs % 2))`,
      `${this.#has("late", "in-force")} || exit 0`,
      `[ "$runs" -le ${LATE_PASSES} ]`,
    ];
    return ["sh", "-c", script.join("\n")];
  }

  /** A shell's test for a flaw. It reads the file into `f`, and starts no other program. */
  #has(flaw: Flaw, path: string): string {
    return `read -r f < ${path}; case "$f " in *" ${flaw}:${this.name} "*) ;; *) false ;; esac`;
  }
}
