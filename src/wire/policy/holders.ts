/** Who holds how much of a member. When a resource runs short, its largest holder is refused first. */
import { quoteText, readableText } from "../../common/base/index.ts";
import { CODE, type Failure } from "../proto/index.ts";
import { formatSize } from "./size.ts";

/** A user or, where there is none, the address of a client without its port. */
export type Holder = `user ${string}` | `host ${string}`;

/** What can run short. Space and memory are in bytes, and the others are counted. */
export const RESOURCES = [
  "space",
  "memory",
  "leases",
  "watches",
  "connections",
  "log-ins",
  "lists",
] as const;
export type Resource = (typeof RESOURCES)[number];

/** `top` and `usage` print these as JSON, so the field names are a public interface. */
export interface HolderRow {
  /** One of `RESOURCES`, or a name that a newer member knows. */
  readonly resource: string;
  /** `user NAME` or `host ADDRESS`, as the member has sent it. `holderText` makes it safe to show. */
  readonly holder: string;
  /** At the member where it is largest, whose `used` and `limit` the row has. 0 is no limit. */
  readonly amount: number;
  readonly used: number;
  readonly limit: number;
  /** The recent refusals of all members. */
  readonly refusals: number;
}

/** A text shows at most this many characters of a holder, since a status must fit into a header. */
const SHOWN_LENGTH_MAX = 128;

/** A holder for people, without control characters: `user "shop"` or `host 10.0.0.7`. */
export function holderText(holder: string): string {
  const shown = holder.slice(0, SHOWN_LENGTH_MAX).toWellFormed();
  if (!shown.startsWith("user ")) return readableText(shown);
  return `user ${quoteText(shown.slice("user ".length))}`;
}

/** An amount of a resource for people: `1.5 MiB` or `1200`. */
export function amountText(resource: string, amount: number): string {
  return ["space", "memory"].includes(resource) ? formatSize(amount) : String(amount);
}

/**
 * The error for a caller that holds too much: `quord: share of space exceeded: user "shop" DETAIL`.
 * `detail` gives the figure and the way out, and must name no other holder.
 */
export function shareExceeded(resource: Resource, holder: Holder, detail: string): Failure {
  const message = `quord: share of ${resource} exceeded: ${holderText(holder)} ${detail}`;
  return { code: CODE.resourceExhausted, message };
}

/** The resource that a message of `shareExceeded` names; undefined for other messages. */
export function exceededShare(message: string): Resource | undefined {
  return RESOURCES.find((name) => message.startsWith(`quord: share of ${name} exceeded: `));
}

/** Whether a write was refused because its holder has too much of the store. Deletes still work. */
export function isStoreShareExceeded(message: string): boolean {
  const resource = exceededShare(message);
  return resource === "space" || resource === "memory";
}
