import type { Change } from "../../../../src/state/cluster/index.ts";
import type { Story } from "../search.ts";

export type Event =
  | "founding"
  | "redraw"
  | "join"
  | Change["kind"]
  | "transfer"
  | "outdated answer"
  | "removal noticed"
  | "data put aside"
  | "repair without a quorum refused";

/** Each letter is a name. */
export interface MembersFileStory extends Story {
  /** The processes. Two with the same name answer at one URL. */
  readonly processes: string;
  /** The versions of the file. Each process reads them in this order, at times of its own. */
  readonly files: readonly string[];
  /** If set, those of the first file begin as a cluster that a leads. All others begin empty. */
  readonly isFounded: boolean;
  readonly shows: readonly Event[];
}

export const MEMBERS_FILE_STORIES: readonly MembersFileStory[] = [
  {
    name: "file-founding",
    processes: "abc",
    files: ["abc"],
    isFounded: false,
    budget: { lostDisks: 1, delays: 1, redraws: 2 },
    shows: ["founding", "redraw", "outdated answer", "remove", "promote"],
  },
  {
    name: "file-twin",
    processes: "abb",
    files: ["ab"],
    isFounded: false,
    budget: { delays: 2, redraws: 2 },
    shows: ["founding", "redraw", "outdated answer"],
  },
  {
    name: "file-repair",
    processes: "abc",
    files: ["abc"],
    isFounded: true,
    budget: { lostDisks: 1, damagedDisks: 1, delays: 1 },
    shows: ["remove", "data put aside", "promote", "repair without a quorum refused"],
  },
  {
    name: "file-removal",
    processes: "abc",
    files: ["abc", "bc", "abc"],
    isFounded: true,
    budget: { partialFiles: 1, elections: 1 },
    shows: ["transfer", "remove", "removal noticed", "data put aside", "promote"],
  },
];
