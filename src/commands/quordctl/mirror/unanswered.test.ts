import assert from "node:assert/strict";
import { test } from "node:test";
import { textToBytes } from "../../../common/base/index.ts";
import { kv } from "../../../client/core/index.ts";
import { startFixture } from "../../../../test/lib/clients/fixture.ts";
import { Side } from "./side.ts";
import { wasApplied } from "./unanswered.ts";

test("an unanswered put is also found behind a client's deletion of its key", async (t) => {
  const { rpc } = (await startFixture(t, {})).fixture;
  const key = textToBytes("a");
  const side = new Side("destination", { client: rpc, prefix: key }, new AbortController());
  const put = (value: string) => rpc.call(kv.put, { key, value: textToBytes(value) });
  const change = { key, value: textToBytes("sent"), revision: 1 };
  const histories = ["- sent own", "- sent -", "- own", "-", "own - sent own", "own - own"];
  for (const history of histories) {
    const { header } = await put("old");
    for (const word of history.split(" "))
      await (word === "-" ? rpc.call(kv.deleteRange, { key }) : put(word));
    const isApplied = await wasApplied(side, change, header.revision);
    assert.equal(isApplied, history.includes("sent"), history);
  }
});
