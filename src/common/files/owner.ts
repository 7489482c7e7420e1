import { readFileSync } from "node:fs";
import { quoteText } from "../base/index.ts";

/** The owner for a file. A user or group that is undefined is left unchanged. */
export interface Owner {
  readonly uid: number | undefined;
  readonly gid: number | undefined;
}

/**
 * Reads `USER:GROUP` as chown does. Names are looked up only in `/etc/passwd` and `/etc/group`,
 * because Node.js cannot ask other sources such as LDAP.
 */
export function ownerOf(text: string): Owner {
  const [user = "", ...group] = text.split(":");
  return { uid: idOf(user, "/etc/passwd"), gid: idOf(group.join(":"), "/etc/group") };
}

function idOf(name: string, table: string): number | undefined {
  if (name === "") return undefined;
  if (/^\d{1,9}$/.test(name)) return Number(name);
  const lines = readFileSync(table, "utf8").split("\n");
  const id = lines.map((line) => line.split(":")).find(([first]) => first === name)?.[2];
  if (id !== undefined) return Number(id);
  throw new Error(`owner: ${quoteText(name)} is not in ${table}; a number works, too`);
}
