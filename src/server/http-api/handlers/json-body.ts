import { encodingOf, trailingCommaProblem } from "../../../common/base/index.ts";
import { Problem } from "../calls/problem.ts";

/** Parses a body in UTF-8, or in UTF-16 with a byte order mark. Throws `Problem`. */
export function parseBody(body: Uint8Array, parse: (json: string) => unknown): unknown {
  let text = "";
  try {
    text = new TextDecoder(encodingOf(body), { fatal: true }).decode(body);
    return parse(text);
  } catch (error) {
    const cause = trailingCommaProblem(text) ?? (error as Error).message;
    throw new Problem(400, `the body is not JSON: ${cause}`);
  }
}
