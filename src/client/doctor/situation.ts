/** Reads `/members-file` and `/damage`, the pages on which a process says how it stands. */
import { shortened } from "../../common/base/index.ts";
import { type ClientTls, fetchPage } from "../core/index.ts";

/** A longer page is not a member's, and is not parsed. */
const PAGE_CHARS_MAX = 64 * 1024;
/** Each text of the page is cut to this length. */
const TEXT_CHARS_MAX = 1500;

/** All texts come from the server, so they may have control characters. */
export interface Situation {
  readonly name: string;
  /** A process that is empty, removed or starting speaks only HTTP/1. */
  readonly state: "empty" | "member" | "removed" | "damaged";
  /** Set while a member does not serve clients yet, as without a quorum. */
  readonly isStarting?: boolean;
  readonly waiting: Wait | undefined;
}

export interface Wait {
  /** A fixed word, such as `no-quorum`. A newer server may have further ones. */
  readonly reason: string;
  /** Whom the process waits for. */
  readonly text: string;
  /** What a person can do. */
  readonly advice: string;
}

/** What a process says of the damage that has ended its member. The texts are the server's. */
export interface DamageReport {
  readonly endpoint: string;
  /** In hexadecimal. Undefined if the damage hides it. */
  readonly memberId: string | undefined;
  /** Whether the whole directory has left its path. Its data may then be intact. */
  readonly isDirectoryGone?: boolean;
  readonly path: string;
  readonly reason: string;
  /** What happens next, or what a person must do. */
  readonly next: string;
}

interface PageOptions {
  readonly tls: ClientTls | undefined;
  readonly timeoutMs: number;
}

/** Undefined unless a damaged member answers at the endpoint. */
export function fetchDamage(
  endpoint: string,
  options: PageOptions,
): Promise<DamageReport | undefined> {
  return fetchPage(endpoint, "/damage", options)
    .then((page) => ({ endpoint, ...parseDamage(page) }))
    .catch(() => undefined);
}

function parseDamage(page: string): Omit<DamageReport, "endpoint"> {
  if (page.length > PAGE_CHARS_MAX) throw new Error("the page is too long");
  const { memberId, part, path, reason, next } = JSON.parse(page);
  return {
    memberId: memberId === undefined ? undefined : textOf(memberId),
    ...(part === "directory" && { isDirectoryGone: true }),
    path: textOf(path),
    reason: textOf(reason),
    next: textOf(next),
  };
}

/** Undefined unless the endpoint gives the page. etcd and members without the flag answer 404. */
export function fetchSituation(
  endpoint: string,
  options: PageOptions,
): Promise<Situation | undefined> {
  return fetchPage(endpoint, "/members-file", options)
    .then(parseSituation)
    .catch(() => undefined);
}

/** Throws if the text is not that page. */
export function parseSituation(page: string): Situation {
  if (page.length > PAGE_CHARS_MAX) throw new Error("the page is too long");
  const { name, state, isStarting, waiting } = JSON.parse(page);
  if (!["empty", "member", "removed", "damaged"].includes(state))
    throw new Error("the state is unknown");
  return {
    name: textOf(name),
    state,
    ...(isStarting === true && { isStarting }),
    waiting: waiting ? waitOf(waiting) : undefined,
  };
}

function waitOf({ reason, text, advice }: Readonly<Record<string, unknown>>): Wait {
  return { reason: textOf(reason), text: textOf(text), advice: textOf(advice) };
}

/** In a finding, backticks mark the doctor's own commands, so a server's text has none. */
function textOf(value: unknown): string {
  if (typeof value !== "string") throw new Error("a string is missing");
  return shortened(value, TEXT_CHARS_MAX).replaceAll("`", "'");
}
