import * as second from "./second/library.cjs";
import * as first from "quord/client";

// The declarations have no private members or unique symbols, which would tie a type to its copy.
export const copies: [typeof first, Omit<typeof second, "default">] = [second, first];

export async function countNested(client: second.Client): Promise<number | undefined> {
  const nested = first.op.txn(client.txn().do(first.op.count("a")));
  const [result] = (await client.txn().do(nested).commit()).results;
  return result?.results[0];
}
