import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/common/base/index.ts";
import { RangeRequestSchema, TxnRequestSchema } from "../../lib/api.ts";
import { decoded } from "./decoded.ts";
import { Draw } from "./draw.ts";
import { Model } from "./model.ts";
import { plain } from "./plain.ts";

const SORTED_RANGE = "0a026100120100288180003003";
/** The flag `serializable`, sent as two bytes with a length. */
const WRONG_TYPE = "3a0224b8";

test("a field with the wrong wire type is skipped, also inside a transaction", () => {
  for (const [schema, sent, meant] of [
    [RangeRequestSchema, SORTED_RANGE + WRONG_TYPE, SORTED_RANGE],
    [TxnRequestSchema, `12130a11${SORTED_RANGE}${WRONG_TYPE}`, `120f0a0d${SORTED_RANGE}`],
  ] as const) {
    const expected = fromBinary(schema, Buffer.from(meant, "hex"));
    assert.deepEqual(plain(decoded(schema, Buffer.from(sent, "hex"))), plain(expected));
  }
});

test("a valid request keeps all its fields", () => {
  const draw = new Draw(new Prng(1), new Model());
  for (let run = 0; run < 100; run++) {
    const txn = create(TxnRequestSchema, draw.txn());
    assert.deepEqual(plain(decoded(TxnRequestSchema, toBinary(TxnRequestSchema, txn))), plain(txn));
  }
});
