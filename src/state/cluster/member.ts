import { type ConfState, EMPTY_CONF_STATE } from "../../wire/proto/index.ts";

/** A member in the replicated list. `name` and `clientUrls` are empty until it has started. */
export interface ClusterMember {
  readonly id: bigint;
  readonly peerUrls: readonly string[];
  readonly isLearner: boolean;
  readonly name: string;
  readonly clientUrls: readonly string[];
}

/**
 * What a members file may say of a member. A follower votes, and leads only when it must. A replica
 * is a learner that stays one, and serves clients. The cluster does not store roles.
 */
export type MemberRole = "follower" | "replica";

/** The raft configuration of these members (etcd: `buildConfStateFromV3store`). */
export function confStateOf(members: readonly ClusterMember[]): ConfState {
  const ids = (isLearner: boolean) =>
    members.filter((member) => member.isLearner === isLearner).map(({ id }) => id);
  return { ...EMPTY_CONF_STATE, voters: ids(false), learners: ids(true) };
}

/** Lower-case hexadecimal without leading zeros, as ids are written in keys, headers and logs. */
export function idToHex(id: bigint): string {
  return id.toString(16);
}

export function idFromHex(text: string): bigint {
  return BigInt(`0x${text}`);
}

/**
 * The stored JSON of a member. Field order, omissions and escapes are those of Go's encoder,
 * because other members read it, and snapshots are compared byte by byte.
 */
export function memberToJson(member: ClusterMember): string {
  const fields = [`"id":${member.id}`, `"peerURLs":${urlsToJson(member.peerUrls)}`];
  if (member.isLearner) fields.push(`"isLearner":true`);
  if (member.name !== "") fields.push(`"name":${goJson(member.name)}`);
  if (member.clientUrls.length > 0) fields.push(`"clientURLs":${goJson(member.clientUrls)}`);
  return `{${fields.join(",")}}`;
}

/** The context of the change that makes a learner a voter (etcd: `ConfigChangeContext`). */
export function promotionToJson(id: bigint): string {
  return `{"id":${id},"peerURLs":null,"isPromote":true}`;
}

/** The members as `/members` returns them. */
export function membersToJson(members: readonly ClusterMember[]): string {
  return `[${members.map(memberToJson).join(",")}]`;
}

/** Reads the response of `/members`. Throws SyntaxError. */
export function membersFromJson(text: string): ClusterMember[] {
  const raw = parseExact(text);
  if (!Array.isArray(raw)) throw new SyntaxError("members are a list");
  return raw.map(memberFrom);
}

/** Reads a member; its id may exceed 2^53. Throws SyntaxError when the text is not a member. */
export function memberFromJson(text: string): ClusterMember {
  return memberFrom(parseExact(text));
}

/** The context of the change that adds a member. Only quord has `learnersMax`: see `Change`. */
export function additionToJson(member: ClusterMember, learnersMax: number | undefined): string {
  const json = memberToJson(member);
  return learnersMax === undefined ? json : `${json.slice(0, -1)},"learnersMax":${learnersMax}}`;
}

/** Reads the context of a change that adds a member or promotes one. Throws SyntaxError. */
export function additionFromJson(text: string): {
  member: ClusterMember;
  isPromotion: boolean;
  learnersMax?: number;
} {
  const raw = parseExact(text);
  const member = memberFrom(raw);
  const { isPromote, learnersMax } = raw as Partial<Record<string, unknown>>;
  return {
    member,
    isPromotion: isPromote === true,
    ...(typeof learnersMax === "bigint" && { learnersMax: Number(learnersMax) }),
  };
}

function memberFrom(value: unknown): ClusterMember {
  const raw = value as Partial<Record<string, unknown>> | null;
  if (raw === null || typeof raw !== "object") throw new SyntaxError("a member is an object");
  return {
    id: raw["id"] === undefined ? 0n : BigInt(raw["id"] as bigint | number),
    peerUrls: strings(raw["peerURLs"]),
    isLearner: raw["isLearner"] === true,
    name: typeof raw["name"] === "string" ? raw["name"] : "",
    clientUrls: strings(raw["clientURLs"]),
  };
}

/** Parses JSON with every whole number as a bigint, because ids have 64 bits. */
export function parseExact(text: string): unknown {
  const revive = (_key: string, value: unknown, context: { source?: string }): unknown =>
    typeof value === "number" && Number.isInteger(value) && context.source !== undefined
      ? BigInt(context.source)
      : value;
  return JSON.parse(text, revive as (key: string, value: unknown) => unknown);
}

/** Go writes null for an empty list. */
function urlsToJson(urls: readonly string[]): string {
  return urls.length === 0 ? "null" : goJson(urls);
}

function strings(value: unknown): string[] {
  return Array.isArray(value) ? value.map(String) : [];
}

/** Go's encoding/json also escapes characters that could end a script element. */
function goJson(value: unknown): string {
  return JSON.stringify(value).replace(
    /[<>&\u2028\u2029]/g,
    (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}
