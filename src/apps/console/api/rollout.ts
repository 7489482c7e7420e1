import { bytesToAnyText, EMPTY_BYTES } from "../../../common/base/index.ts";
import { kv, StatusError } from "../../../client/core/index.ts";
import { readRows } from "../../../client/rollouts/index.ts";
import type { ApiRequest } from "./request.ts";
import type { RolloutAnswer, RolloutState } from "./rollout-types.ts";

const ROWS_MAX = 100;

/** The list of `quordctl rollout`. Every key's page asks for it, so a refusal is no error. */
export async function getRollout({ client, query, context }: ApiRequest): Promise<RolloutAnswer> {
  const name = bytesToAnyText(query.bytes("name") ?? EMPTY_BYTES);
  const found = await readRows((request) => client.call(kv.range, request, context), name).catch(
    (error: unknown) => {
      if (!(error instanceof StatusError && error.is("permissionDenied"))) throw error;
    },
  );
  const rowsOf = (wanted: RolloutState) =>
    found?.rows.filter(({ state }) => state === wanted) ?? [];
  const [failed, behind, current] = [rowsOf("failed"), rowsOf("behind"), rowsOf("current")];
  const staged = rowsOf("staged");
  return {
    counts: {
      failed: failed.length,
      behind: behind.length,
      staged: staged.length,
      current: current.length,
    },
    rows: [...failed, ...behind, ...staged, ...current].slice(0, ROWS_MAX),
    isForbidden: found === undefined,
  };
}
