/** `If-Match` and `If-None-Match` (RFC 9110 §13). The tag of a key is the revision of its last change. */
import { api, type Init } from "../../../wire/proto/index.ts";
import type { RequestHead } from "../../grpc-and-json/index.ts";
import { Problem } from "../calls/problem.ts";

const { EQUAL, NOT_EQUAL } = api.COMPARE_RESULT;

/**
 * The tags of a header field: `*` matches any key that exists, and a list matches a key whose last
 * change has one of these revisions.
 */
type Tags = "*" | readonly number[];

const TAGS_MAX = 64;
/**
 * A revision that never matches: a missing key has the revision 0, and other keys have higher ones.
 */
const NO_REVISION = -1;

export function etagOf(modRevision: number): { ETag: string } {
  return { ETag: `"${modRevision}"` };
}

export class Conditions {
  readonly #match: Tags | undefined;
  readonly #noneMatch: Tags | undefined;

  /** Reads `If-Match` and `If-None-Match`. Throws `Problem` if one of them is malformed. */
  constructor(head: RequestHead) {
    this.#match = tagsOf(head, "If-Match");
    this.#noneMatch = tagsOf(head, "If-None-Match");
  }

  get isEmpty(): boolean {
    return this.#match === undefined && this.#noneMatch === undefined;
  }

  /**
   * Whether `compares` needs the key's current revision. A transaction has no "or", so it can test
   * only one of several tags of `If-Match`.
   */
  get needsRevision(): boolean {
    return typeof this.#match === "object" && this.#match.length > 1;
  }

  /** The field whose condition fails for a key with this revision, which is 0 for a missing key. */
  failing(modRevision: number): "If-Match" | "If-None-Match" | undefined {
    if (this.#match !== undefined && !has(this.#match, modRevision)) return "If-Match";
    const isMatch = this.#noneMatch !== undefined && has(this.#noneMatch, modRevision);
    return isMatch ? "If-None-Match" : undefined;
  }

  /** Converts the conditions into the comparisons of a transaction. */
  compares(key: Uint8Array, knownRevision = NO_REVISION): Init<api.Compare>[] {
    const is = (result: number, modRevision: number): Init<api.Compare> => {
      return { key, target: api.COMPARE_TARGET.MOD, result, modRevision };
    };
    const [match, noneMatch = []] = [this.#match, this.#noneMatch];
    const compares =
      noneMatch === "*" ? [is(EQUAL, 0)] : noneMatch.map((tag) => is(NOT_EQUAL, tag));
    if (match === undefined) return compares;
    if (match === "*") return [...compares, is(NOT_EQUAL, 0)];
    const tag = match.includes(knownRevision) ? knownRevision : (match[0] ?? NO_REVISION);
    return [...compares, is(EQUAL, tag)];
  }

  /** The problem 412 for a key that has this revision and fails the conditions. */
  refusal(modRevision: number): Problem {
    const field = this.failing(modRevision) ?? "If-Match";
    if (modRevision === 0) return new Problem(412, `${field} fails: the key does not exist`);
    const detail = `${field} fails: the key was last changed at revision ${modRevision}`;
    return new Problem(412, detail, etagOf(modRevision));
  }
}

function has(tags: Tags, modRevision: number): boolean {
  return tags === "*" ? modRevision > 0 : tags.includes(modRevision);
}

/**
 * Parses the field, and leaves out tags that no key can have. Digits without quotes are accepted,
 * since shells remove quotes.
 *
 * A proxy that compresses a value makes its tag weak (nginx), or appends the coding (Apache). Such
 * a tag still names one revision, so it is accepted also where RFC 9110 asks for a strong one.
 */
function tagsOf(head: RequestHead, name: "If-Match" | "If-None-Match"): Tags | undefined {
  const text = head.field(name.toLowerCase());
  if (text === undefined || text === "*") return text;
  const tags = text
    .split(",")
    .map((tag) => /^(?:W\/)?(?:"([^"]*)"|(\d+(?:-[a-z]+)?))$/.exec(tag.trim()));
  if (tags.length > TAGS_MAX || tags.includes(null)) {
    throw new Problem(400, `${name} must be *, or up to ${TAGS_MAX} tags such as "42"`);
  }
  return tags.flatMap((tag) => {
    const [, digits] =
      /^([1-9]\d{0,14})(?:-(?:gzip|br|zstd|deflate))?$/.exec(tag![1] ?? tag![2]!) ?? [];
    return digits === undefined ? [] : [Number(digits)];
  });
}
