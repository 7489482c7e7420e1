/**
 * The keys below a prefix as one `.properties` file, for Spring's `spring.config.import`.
 *
 * The file is `PREFIX/.properties`, and no parameter asks for it, because Spring takes the format
 * from the end of the URL. It also asks for `PREFIX/-PROFILE.properties`, and fails on an error other
 * than 404. That key is within the prefix, so the program's user gets no 403.
 */
import { bytesToKey, textToBytes } from "../../../common/base/index.ts";
import { PropertyError, propertiesOf, propertyLine } from "../../../wire/properties/index.ts";
import type { api } from "../../../wire/proto/index.ts";
import { prefixRange } from "../../../client/core/index.ts";
import { Problem, shown } from "../calls/problem.ts";
import { bytesOf, Scan } from "../calls/scan.ts";
import { eachInSharedSlices } from "../calls/slices.ts";
import type { ApiRequest } from "./request.ts";

const FILE_NAME = ".properties";
/** The file is made before it is sent, so that no program starts with a part. More is refused. */
const FILE_BYTES_MAX = 1024 * 1024;
/** A longer value is refused, since a list is checked in one step. */
const VALUE_BYTES_MAX = 128 * 1024;
/** What a step costs beside its bytes, in the unit of `SLICE_BYTES`. */
const STEP_BYTES = 32;

/** The prefix whose file a key names, with its slash; undefined for any other key. */
export function prefixOfFile(key: Uint8Array): Uint8Array | undefined {
  const isFile = bytesToKey(key).endsWith(`/${FILE_NAME}`);
  return isFile ? key.subarray(0, -FILE_NAME.length) : undefined;
}

/** The file of a prefix at a revision. Rejects with the `Problem` 404 if no key sets a property. */
export async function propertiesFile(
  { session }: ApiRequest,
  prefix: Uint8Array,
  revision: number,
): Promise<Uint8Array> {
  const pairs = await readAll(new Scan(session, prefixRange(prefix), { revision }), prefix);
  let file = "";
  const append = ({ text }: Step): void => {
    file += text;
    if (file.length > FILE_BYTES_MAX) throw tooLarge(prefix);
  };
  try {
    await eachInSharedSlices(stepsOf(pairs, prefix), ({ bytes }) => bytes + STEP_BYTES, append);
  } catch (error) {
    if (!(error instanceof PropertyError)) throw error;
    throw new Problem(409, `below ${shown(prefix)}, ${error.message}`);
  }
  if (file === "") throw new Problem(404, `no key below ${shown(prefix)} sets a property`);
  return textToBytes(file);
}

async function readAll(scan: Scan, prefix: Uint8Array): Promise<api.KeyValue[]> {
  const pairs: api.KeyValue[] = [];
  let bytes = 0;
  while (!scan.isDone) {
    for (const pair of await scan.next()) {
      bytes += bytesOf(pair);
      if (bytes > FILE_BYTES_MAX) throw tooLarge(prefix);
      if (pair.value.length > VALUE_BYTES_MAX)
        throw new Problem(409, `the value of ${shown(pair.key)} has over 128 KiB: ${USE_EXPORT}`);
      pairs.push(pair);
    }
  }
  return pairs;
}

/** A piece of the file, and the number of bytes that were read or written for it. */
interface Step {
  readonly text: string;
  readonly bytes: number;
}

function* stepsOf(pairs: readonly api.KeyValue[], prefix: Uint8Array): Generator<Step, void> {
  const taken = new Map();
  for (const { key, value } of pairs) {
    // A key that sets no property takes time, too.
    yield { text: "", bytes: key.length + value.length };
    for (const property of propertiesOf([{ name: key.subarray(prefix.length), value }], taken)) {
      for (const text of propertyLine(property)) yield { text, bytes: text.length };
      yield { text: "\n", bytes: 1 };
    }
  }
}

const USE_EXPORT = "use quordctl export --format properties";

function tooLarge(prefix: Uint8Array): Problem {
  return new Problem(409, `the keys below ${shown(prefix)} make over 1 MiB: ${USE_EXPORT}`);
}
