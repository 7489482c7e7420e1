/**
 * Member ids and cluster ids follow from the settings, so a member that has lost its data directory
 * gets its old id again. But each directory has a random id of its own, and members remember on
 * which directory each member has served. Two members refuse each other if what they know shows two
 * directories under one member id.
 *
 * A member reports "I have served" only from the directory on which it did, and a directory keeps
 * its id. So no member is refused unless a member id that had served was taken by another
 * directory.
 */
import { idFromHex, idToHex } from "./member.ts";

/** What one member knows about data directories. */
export interface Directories {
  /** The id of its own directory: hexadecimal digits, or `UNKNOWN_DIRECTORY`. */
  readonly own: string;
  /** The directory on which a member has served, by member id. Oldest first. */
  readonly served: ReadonlyMap<bigint, string>;
}

/**
 * Stands for a directory that was in use before it got an id. It may once have had an id and lost
 * it, so it is never taken for a second directory. Only a directory that was created later, with an
 * id, is certainly a different one.
 */
export const UNKNOWN_DIRECTORY = "unknown";

/**
 * The most members whose directories are remembered. At this bound, the oldest record of another
 * member is dropped.
 */
const SERVED_MAX = 64;

/** A member, and what it knows about data directories. */
export interface Witness extends Directories {
  readonly id: bigint;
}

/**
 * A member id that has had two data directories, according to what `a` and `b` know; undefined if
 * there is none. If there are several, the id of `a` is preferred, then that of `b`.
 */
export function findTakenTwice(a: Witness, b: Witness): bigint | undefined {
  if (isOnOtherDirectory(a, b)) return a.id;
  if (isOnOtherDirectory(b, a)) return b.id;
  for (const [id, first] of a.served) {
    const second = b.served.get(id) ?? first;
    if (first !== second && first !== UNKNOWN_DIRECTORY && second !== UNKNOWN_DIRECTORY) return id;
  }
  return undefined;
}

function isOnOtherDirectory({ id, own }: Witness, { served }: Witness): boolean {
  return own !== UNKNOWN_DIRECTORY && (served.get(id) ?? own) !== own;
}

/** Adds the directory on which a member has served. Returns `known` itself if it has that member. */
export function withServed(known: Witness, id: bigint, directory: string): Witness {
  if (known.served.has(id)) return known;
  const served = new Map(known.served).set(id, directory);
  if (served.size > SERVED_MAX) served.delete([...served.keys()].find((one) => one !== known.id)!);
  return { ...known, served };
}

/**
 * Encodes the directories as `1 OWN MEMBER=DIRECTORY ...`, the form in which a member stores them
 * in a file and sends them to other members. The 1 is the version of this form.
 */
export function directoriesToText({ own, served }: Directories): string {
  const pairs = [...served].map(([id, directory]) => `${idToHex(id)}=${directory}`);
  return ["1", own, ...pairs].join(" ");
}

const DIRECTORY = /^(?:[0-9a-f]{16}|unknown)$/;
const MEMBER = /^[0-9a-f]{1,16}$/;

/** Undefined if the text is malformed, or has another version. */
export function directoriesFromText(text: string): Directories | undefined {
  const [version, own = "", ...pairs] = text.trim().split(" ");
  if (version !== "1" || !DIRECTORY.test(own) || pairs.length > SERVED_MAX) return undefined;
  const served = new Map<bigint, string>();
  for (const pair of pairs) {
    const [id = "", directory = ""] = pair.split("=");
    if (!MEMBER.test(id) || !DIRECTORY.test(directory)) return undefined;
    served.set(idFromHex(id), directory);
  }
  return { own, served };
}

/**
 * Why a member may not start under an id that has served. The text begins as etcd's, which runbooks
 * search for.
 */
export function alreadyServedText(id: bigint): string {
  const member = idToHex(id);
  return (
    `member ${member} has already been bootstrapped: it has served from another data directory, ` +
    "and this one lacks its votes and its log. Start it on that directory. If that is lost, run " +
    `"quordctl member replace ${member}", and start the new member on an empty directory`
  );
}

/** Why two members refuse each other. */
export function takenTwiceText(id: bigint): string {
  return (
    `member ${idToHex(id)} has had two data directories: it has lost its data, or the cluster was ` +
    "founded twice with the same settings. Keep the members whose data you want, stop the others, " +
    'and replace those with "quordctl member replace". If you keep no majority, stop all, and run ' +
    '"quordutl takeover" on one that you keep'
  );
}
