/**
 * The keys of the directory, in their order. This file only computes.
 *
 *   services-down/NAME/ADDRESS     a failing or drained instance, on its owner's lease
 *   services-drained/NAME/ADDRESS  an operator's mark, without a lease
 *   services/NAME/ADDRESS          an instance that gets traffic, on its owner's lease
 *
 *   record  {"Op":0,"Addr":ADDRESS,"Metadata":null,"Version":1,
 *            "Tags":[],"Meta":{},"Health":"","Reason":""}
 *   mark    {"Version":1,"Reason":"","Since":""}
 *
 * Go's resolver sends traffic to every key under `services/NAME/`, so the key has to show the
 * health; a field would not do. The field `Health` is only the owner's own verdict, and says where
 * the record belongs when a drain ends. `Metadata` stays null: older resolvers, such as that of
 * 3.5.16, hand the field to gRPC, which compares it with `==` and so panics on a map.
 */
import { bytesToText, textToBytes } from "../../common/base/index.ts";
import { api, type Init, type KeyRange } from "../../wire/proto/index.ts";
import { prefixEnd } from "../core/index.ts";
import {
  addressProblem,
  type Drain,
  type Instance,
  nameProblem,
  type Offer,
  shown,
} from "./instance.ts";

/**
 * The version of the record format. Later releases may add fields, which readers ignore. A reader
 * refuses a record with a higher version.
 */
const VERSION = 1;
const REASON_LENGTH_MAX = 500;
const ROOTS = { down: "services-down/", mark: "services-drained/", up: "services/" } as const;
const NO_TAGS: Instance["tags"] = Object.freeze([]);
const NO_METADATA: Instance["metadata"] = Object.freeze({});

export type KeyRoot = keyof typeof ROOTS;
export const KEY_ROOTS = Object.keys(ROOTS) as readonly KeyRoot[];

/**
 * One range covers all three roots, so that one watch sees both halves of a record's move. The
 * range also contains unrelated keys, such as `services.json`.
 */
export const DIRECTORY: KeyRange = {
  key: textToBytes(ROOTS.down),
  rangeEnd: prefixEnd(textToBytes(ROOTS.up)),
};

export type Named = Pick<Instance, "service" | "address">;
type Txn = Init<api.TxnRequest>;

/**
 * The parts of a key. `id` is the instance's address, except that Go programs may choose any text.
 */
export interface KeyParts {
  readonly root: KeyRoot;
  readonly service: string;
  readonly id: string;
}

/** A key of the directory whose name or value breaks the layout. */
export class BrokenRecord extends Error {
  override readonly name = "BrokenRecord";

  constructor(key: string, problem: string) {
    super(`the key ${shown(key)} is ignored: ${problem}`);
  }
}

export function keyOf(root: KeyRoot, { service, address }: Named): Uint8Array {
  return textToBytes(`${ROOTS[root]}${service}/${address}`);
}

/**
 * Splits a key into its root, service and id. Returns undefined for a key outside the directory.
 */
export function keyPartsOf(key: string): KeyParts | undefined {
  const root = KEY_ROOTS.find((each) => key.startsWith(ROOTS[each]));
  if (root === undefined) return undefined;
  const [service = "", ...rest] = key.slice(ROOTS[root].length).split("/");
  return { root, service, id: rest.join("/") };
}

/**
 * Maps a key under `services/` to the same key under `services-down/`, and the other way round.
 * Undefined for any other key.
 */
export function oppositeKeyOf(key: string): string | undefined {
  if (key.startsWith(ROOTS.up)) return ROOTS.down + key.slice(ROOTS.up.length);
  return key.startsWith(ROOTS.down) ? ROOTS.up + key.slice(ROOTS.down.length) : undefined;
}

export function encodeRecord(offer: Offer): Uint8Array {
  const { address, tags = [], metadata, health = "passing", reason = "" } = offer;
  const record = {
    Op: 0,
    Addr: address,
    Metadata: null,
    Version: VERSION,
    Tags: tags.length > 0 ? tags : undefined,
    Meta: metadata ?? undefined,
    ...(health !== "passing" && { Health: health, Reason: shortened(reason) }),
  };
  return textToBytes(JSON.stringify(record));
}

export function encodeMark({ reason, since }: Drain): Uint8Array {
  return textToBytes(JSON.stringify({ Version: VERSION, Reason: shortened(reason), Since: since }));
}

/**
 * Decodes a record. Its `health` is the owner's verdict, whichever root the key is under. Throws an
 * error that says what is wrong with the record.
 */
export function decodeRecord({ service, id }: KeyParts, value: Uint8Array): Instance {
  refuse(id === "" ? "its form is not ROOT/NAME/ADDRESS" : nameProblem(service));
  const { Addr, Metadata, Version, Tags, Meta, Health, Reason } = objectOf(value);
  if (typeof Addr !== "string") throw new Error('an instance is JSON with a string "Addr"');
  refuse(addressProblem(Addr));
  if (Number(Version) > VERSION) refuse(`its "Version" is higher than ${VERSION}`);
  const tags = Tags ?? NO_TAGS;
  if (!Array.isArray(tags) || tags.some((tag) => typeof tag !== "string"))
    throw new Error('"Tags" is not a list of strings');
  const health = Health === "failing" || Health === "drained" ? Health : "passing";
  const metadata = textsOf(Meta ?? Metadata);
  return { service, address: Addr, tags, metadata, health, reason: textOrEmpty(Reason) };
}

/**
 * Decodes a drain mark. Owners only check that a mark exists, so a mark with any value drains.
 * Throws for a malformed key.
 */
export function decodeMark({ service, id }: KeyParts, value: Uint8Array): Drain {
  refuse(nameProblem(service) ?? addressProblem(id));
  try {
    const { Reason, Since } = objectOf(value);
    return { service, address: id, reason: textOrEmpty(Reason), since: textOrEmpty(Since) };
  } catch {
    return { service, address: id, reason: "", since: "" };
  }
}

/**
 * Builds the transaction that stores an instance on a lease: under `services/` if it is passing and
 * has no drain mark, otherwise under `services-down/`. The answer's `succeeded` is false if a drain
 * mark exists. The offer must have no `offerProblem`.
 */
export function storeTxn(offer: Offer, lease: bigint): Txn {
  const value = encodeRecord(offer);
  const [up, down] = [keyOf("up", offer), keyOf("down", offer)];
  const toDown = moveOps(up, { key: down, value, lease });
  return {
    compare: [{ key: keyOf("mark", offer), target: api.COMPARE_TARGET.VERSION, version: 0 }],
    success: isPassing(offer) ? moveOps(down, { key: up, value, lease }) : toDown,
    failure: toDown,
  };
}

/**
 * Builds the transaction that deletes the record of an instance, whoever owns it. Its drain mark is
 * not deleted.
 */
export function removeTxn(instance: Named): Txn {
  const keys = [keyOf("up", instance), keyOf("down", instance)];
  return { success: keys.map((key) => ({ requestDeleteRange: { key } })) };
}

/** Builds the transaction that reads all keys of one service at one revision, for `listingOf`. */
export function readTxn(service: string): Txn {
  const prefixes = KEY_ROOTS.map((root) => keyOf(root, { service, address: "" }));
  return { success: prefixes.map((key) => ({ requestRange: { key, rangeEnd: prefixEnd(key) } })) };
}

export function moveOps(from: Uint8Array, to: Init<api.PutRequest>): Init<api.RequestOp>[] {
  return [{ requestPut: to }, { requestDeleteRange: { key: from } }];
}

export const isPassing = ({ health = "passing" }: Offer): boolean => health === "passing";

const shortened = (reason: string): string => reason.slice(0, REASON_LENGTH_MAX).toWellFormed();

const textOrEmpty = (value: unknown): string => (typeof value === "string" ? value : "");

function refuse(problem: string | undefined): void {
  if (problem !== undefined) throw new Error(problem);
}

function objectOf(value: Uint8Array): Record<string, unknown> {
  const text = bytesToText(value);
  try {
    return (/\d{16}/.test(text) ? JSON.parse(text, keepDigits) : JSON.parse(text)) ?? {};
  } catch {
    // The parser's own message is not used, because it quotes the value.
    throw new Error("the value is not JSON");
  }
}

/**
 * A reviver that keeps large integers as text. Go programs put 64-bit ids into metadata, and a
 * JavaScript number would round them.
 */
function keepDigits(_name: string, value: unknown, context?: { source?: string }): unknown {
  return Number.isInteger(value) && !Number.isSafeInteger(value) ? context?.source : value;
}

/**
 * Turns metadata into fields of text: a string stays as it is, and any other value becomes its
 * JSON. Metadata that is not an object becomes one field named `value`.
 */
function textsOf(metadata: unknown): Instance["metadata"] {
  if (metadata === undefined || metadata === null) return NO_METADATA;
  const isObject = typeof metadata === "object" && !Array.isArray(metadata);
  const fields = Object.entries(isObject ? metadata : { value: metadata });
  if (fields.length === 0) return NO_METADATA;
  const textOf = (value: unknown) => (typeof value === "string" ? value : JSON.stringify(value));
  return Object.fromEntries(fields.map(([name, value]) => [name, textOf(value)]));
}
