import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeCall } from "../api/testkit.ts";
import { withHeaderLog } from "./header-log.ts";

function shownWith(goDebug: string | undefined): string {
  let shown = "";
  const serve = withHeaderLog(
    () => (shown += "served"),
    goDebug,
    (lines) => (shown += lines),
  );
  serve(new FakeCall("/a/b", { ":authority": "host:1", token: "secret" }));
  return shown;
}

test("headers are shown only when GODEBUG asks for them, and never a token", () => {
  assert.deepEqual([shownWith(undefined), shownWith("http2debug=0")], ["served", "served"]);
  const shown = shownWith("x=1,http2debug=2");
  assert.match(shown, /header field ":authority" = "host:1"\n.*"token".*\nserved$/);
  assert.doesNotMatch(shown, /secret/);
});
