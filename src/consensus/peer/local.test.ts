import assert from "node:assert/strict";
import { test } from "node:test";
import { UrlPicker } from "./local.ts";

test("a URL is used until it fails, and a late failure of another one changes nothing", () => {
  const urls = new UrlPicker(["a", "b", "c"]);
  for (const [failed, next] of ["ab", "ab", "bc", "ca", "ab"]) {
    urls.failed(failed!);
    assert.equal(urls.pick(), next);
  }
  urls.update(["d"]);
  assert.equal(urls.pick(), "d");
});
