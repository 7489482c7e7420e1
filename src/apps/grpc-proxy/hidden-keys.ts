/** The details of a policy's refusal have whole keys, which would show the namespace. */
import { bytesToText, concatBytes } from "../../common/base/index.ts";
import { refusal, ruleOfRefusal } from "../../wire/policy/index.ts";
import { api, BYTES, encodeMessage, Reader } from "../../wire/proto/index.ts";

/** Tag of RollbackResponse.refusal. */
const REFUSAL_TAG = 8 * 8 + BYTES;
const DETAIL = "the request breaks this rule; the details are not shown within a namespace";

export function withoutKeys(message: string): string {
  const broken = ruleOfRefusal(message);
  return broken === undefined ? message : refusal(broken.policy, broken.rule, DETAIL).message;
}

/** The response is not decoded, because it may list 50,000 keys. */
export function rollbackWithoutKeys(response: Uint8Array): Uint8Array {
  const reader = new Reader(response);
  for (let start = 0; reader.next(); start = reader.at) {
    if (reader.tag === REFUSAL_TAG) {
      const message = withoutKeys(bytesToText(reader.view()));
      const field = encodeMessage(api.RollbackResponse, { refusal: message });
      return concatBytes([response.subarray(0, start), field, response.subarray(reader.at)]);
    }
    reader.skip();
  }
  return response;
}
