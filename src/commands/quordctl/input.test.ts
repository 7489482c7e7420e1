import assert from "node:assert/strict";
import { PassThrough, Readable } from "node:stream";
import { test } from "node:test";
import { api } from "../../wire/proto/index.ts";
import { main } from "./main.ts";
import { CannedServer, reply, runCtl } from "./testkit.ts";

/** The exit status and the errors of a command whose input is `first`, and `rest` without end. */
async function withEndlessInput(line: string, first: string, rest: string): Promise<string> {
  const stdin = Readable.from(
    (function* () {
      yield Buffer.from(first);
      for (const chunk = Buffer.from(rest); ;) yield chunk;
    })(),
  );
  const stderr = new PassThrough();
  const status = await main(line.split(" "), {}, { stdin, stdout: new PassThrough(), stderr });
  return `${status} ${stderr.read(stderr.readableLength)}`;
}

test("each command refuses an endless input at its limit", async () => {
  const text = "x".repeat(65_536);
  for (const [line, refusal] of [
    ["put k", /^1 Error: nothing was stored: .* limit of 2.1 MB.* raise --max-request-bytes/],
    ["put k --max-request-bytes=20000000", /^1 .* limit of 20 MB/],
    ["policy set p -", /^3 .* has more than 1048576 bytes/],
    ["deploy k - --yes", /^3 .* over the limit/],
    ["apply -", /^3 .* over the limit/],
    ["txn", /^3 .* over the limit/],
    ["user add ada --interactive=false", /^3 .* over the limit/],
    ["get k --user=ada", /^3 .* over the limit/],
  ] as const)
    assert.match(await withEndlessInput(line, "", text), refusal, line);
  assert.match(await withEndlessInput("txn", "\n", `put k ${text}\n`), /^3 .* over the limit/);
});

test("the variable for --max-request-bytes lets a larger value through a pipe", async (t) => {
  const server = await CannedServer.start({
    "/etcdserverpb.KV/Put": reply(api.PutResponse, { header: {} }),
  });
  t.after(() => server.stop());
  const line = [`--endpoints=${server.endpoint}`, "--command-timeout=1m", "put", "k"];
  const env = { ETCDCTL_MAX_REQUEST_BYTES: "20000000" };
  const { status, err } = await runCtl(line, { env, stdin: Buffer.alloc(17_000_000) });
  assert.equal(status, 0, err);
  assert.ok(server.requests[0]!.bytes.length > 17_000_000);
});
