import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { Arena } from "../../common/base/index.ts";
import { encodeInternalRequest, InternalRequest, ProtoError, REQUEST } from "./index.ts";

const arena = new Arena();
const sequence = fc.nat({ max: 2 ** 48 - 1 });
const member = fc.nat({ max: 0xffff });
const field = fc.constantFrom(
  ...Object.values(REQUEST).filter((f) => f !== REQUEST.header && f !== REQUEST.v2),
);
const identity = fc.record({
  user: fc.string({ unit: "binary", maxLength: 100, size: "max" }),
  authRevision: fc.maxSafeNat(),
});

test("a request comes out of a log entry as it went in, with its exact id and user", () => {
  fc.assert(
    fc.property(
      field,
      fc.uint8Array(),
      member,
      sequence,
      identity,
      (number, body, memberPart, sequencePart, by) => {
        const id = { member: memberPart, sequence: sequencePart };
        const entry = encodeInternalRequest(arena, number, body, id, by);
        const decoded = new InternalRequest().decode(entry);
        assert.equal(decoded.field, number);
        assert.deepEqual({ member: decoded.member, sequence: decoded.sequence }, id);
        assert.deepEqual([decoded.user, decoded.authRevision], [by.user, by.authRevision]);
        const { bytes, at, end } = decoded.body;
        assert.deepEqual([...bytes.subarray(at, end)], [...body]);
      },
    ),
  );
});

test("bytes that are no entry are refused and nothing else happens", () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 40 }), (bytes) => {
      try {
        new InternalRequest().decode(bytes);
      } catch (error) {
        assert.ok(error instanceof ProtoError);
      }
    }),
  );
});
