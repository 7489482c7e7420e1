/** Where a link leads, and whether `deploy` may follow it there. */
import { readFileSync, realpathSync, type Stats, statSync } from "node:fs";
import { dirname, resolve, sep } from "node:path";
import { pathWithin, type Repositories, type Repository, type Standing } from "./repository.ts";

/** As on Linux. */
const HOPS_MAX = 40;

/** The deployed folder. */
export interface Root {
  /** Its absolute path, without links. */
  readonly real: string;
  readonly repositories: Repositories;
  /** The repository that the folder lies in. */
  readonly home: Repository | undefined;
  /** False if the folder is taken whole, because `home` ignores it or does not exist. */
  readonly asksHome: boolean;
}

export type Destination =
  | {
      readonly kind: "found";
      readonly real: string;
      readonly stats: Stats;
      readonly standing: Standing;
      /** The repository that says what belongs there. */
      readonly repository: Repository | undefined;
    }
  /** `what` is as in `Problem`. */
  | { readonly kind: "refused"; readonly what: string };

/** Whether Git has checked a link out as a plain file, as it does by default on Windows. */
export function isLinkAsFile(repository: Repository | undefined, real: string): boolean {
  return repository?.facts.hasLinks === false && repository.entryOf(real)?.kind === "link";
}

/** `link` is absolute, and only its last part is a link. Throws the system's error. */
export function destinationOf(root: Root, link: string): Destination {
  const real = endOf(root, link);
  if (real === undefined) return { kind: "refused", what: "is a link that leads in a circle" };
  const inner = pathWithin(root.real, real);
  const stats = statSync(real);
  const standing = standingOf(root, real, stats.isDirectory() ? "folder" : "file");
  if (inner === undefined ? standing !== "tracked" : inner.split("/").includes(".git")) {
    const what = "is a link that leads out of the folder, to nothing that its repository tracks";
    return { kind: "refused", what };
  }
  return { kind: "found", real, stats, standing, repository: repositoryOf(root, real) };
}

function endOf(root: Root, link: string): string | undefined {
  let real = realpathSync.native(link);
  for (let hops = 0; hops < HOPS_MAX; hops++) {
    if (!isLinkAsFile(repositoryOf(root, real), real)) return real;
    real = realpathSync.native(resolve(dirname(real), readFileSync(real, "utf8")));
  }
  return undefined;
}

/** Undefined where Git is not asked, and for all that lies outside the folder's repository. */
function repositoryOf(root: Root, real: string): Repository | undefined {
  const isInside = real.startsWith(root.real + sep);
  if (!isInside && !(root.home && pathWithin(root.home.top, real))) return undefined;
  const repository = root.repositories.around(dirname(real));
  return isInside && repository === root.home && !root.asksHome ? undefined : repository;
}

/** A file of a nested repository is tracked only if that repository is a submodule. */
function standingOf(root: Root, real: string, kind: "file" | "folder"): Standing {
  const repository = repositoryOf(root, real);
  if (repository === undefined) return "untracked";
  const own = repository.standingOf(real, kind);
  if (repository === root.home || own === "ignored" || own === "unsure") return own;
  const outer = standingOf(root, repository.top, "folder");
  return outer === "tracked" ? own : outer;
}
