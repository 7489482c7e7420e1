import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { api } from "../../wire/proto/index.ts";
import { NAME_BYTES_MAX } from "../../state/auth/index.ts";
import { TestServer } from "../serve/testkit.ts";

test("more users than the page cache holds are all there after a restart", async (t) => {
  const dir = mkdtempSync(join(tmpdir(), "quord-users-"));
  t.after(() => rmSync(dir, { recursive: true }));
  const flags = ["--backend-cache-bytes=16384"];
  const names = Array.from({ length: 2000 }, (_, i) =>
    `${i}`.padEnd(i % 200 === 0 ? NAME_BYTES_MAX : 100, "u"),
  );
  const first = await TestServer.start(dir, flags);
  const options = { noPassword: true };
  const add = (name: string) =>
    first.call(
      "Auth/UserAdd",
      [api.AuthUserAddRequest, { name, options }],
      api.AuthUserAddResponse,
    );
  await Promise.all(names.map(add));
  await first.stop();
  const second = await TestServer.start(dir, flags);
  const { users, revision } = second.member.state.auth;
  await second.stop();
  assert.deepEqual([users.names(), revision], [names.toSorted(), 2001]);
});
