import { Members, type Roster } from "../../../src/state/cluster/index.ts";
import type { Db } from "../../../src/storage/bolt/index.ts";

const ignore = (): void => {};
const NO_FILE = { bucket: () => ({ put: ignore, delete: ignore }) } as unknown as Db;

/** The production member list with this content. It is kept only in memory. */
export function membersWith(roster: Roster): Members {
  const members = new Members({ db: NO_FILE });
  members.setRoster(roster);
  return members;
}
