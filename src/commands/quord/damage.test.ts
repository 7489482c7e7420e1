/** What the operator reads when a member meets a damaged file. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { freshDir, type Member, spawnMember, startMember } from "../../../test/lib/processes.ts";

const KEY = "the-only-key";
const base64 = (text: string): string => Buffer.from(text).toString("base64");

function post({ endpoint }: Member, path: string, request: object): Promise<unknown> {
  const init = { method: "POST", body: JSON.stringify(request) };
  return fetch(`http://${endpoint}/v3/kv/${path}`, init).then((response) => response.text());
}

/** A stopped member. Its first key is far from the pages that a start reads last. */
async function filledMember(): Promise<Member> {
  const member = await startMember("quord");
  await post(member, "put", { key: base64(KEY), value: base64("value") });
  for (let i = 0; i < 8; i++)
    await post(member, "put", { key: base64(`k${i}`), value: base64("v".repeat(1_000_000)) });
  await member.stop();
  return member;
}

/** Flips a bit in the length of the key, in each copy of its record. */
function damage(path: string): void {
  const bytes = readFileSync(path);
  for (let at = bytes.indexOf(KEY); at >= 0; at = bytes.indexOf(KEY, at + 1)) bytes[at - 1]! ^= 64;
  writeFileSync(path, bytes, { flag: "r+" });
}

async function assertEndsNaming(member: Member, path: string): Promise<void> {
  assert.equal((await member.exited).code, 1);
  const last = member.log().trim().split("\n").at(-1)!;
  assert.ok(last.includes(`${path} is damaged: `) && last.includes("member replace"), last);
}

test("a start names the damaged page file, and the damaged segment of the log", async () => {
  const { dir, ports } = await filledMember();
  for (const file of ["snap/db", "wal/0000000000000000-0000000000000000.wal"]) {
    const path = join(dir, "member", file);
    damage(path);
    await assertEndsNaming(await spawnMember("quord", { dir, ports }), path);
  }
});

test("a running member that meets a damaged record names the file, and blames no client", async () => {
  const { dir, ports } = await filledMember();
  const member = await startMember("quord", { dir, ports, flags: ["--backend-cache-bytes=1"] });
  const path = join(dir, "member/snap/db");
  damage(path);
  const request = { key: base64(KEY), serializable: true, sort_target: "VALUE", range_end: "AA==" };
  await assert.rejects(post(member, "range", request));
  await assertEndsNaming(member, path);
});

test("a damaged certificate of --peer-auto-tls is named, with the way out", async () => {
  const dir = join(freshDir(), "data");
  const flags = ["--peer-auto-tls"];
  const first = await startMember("quord", { dir, flags });
  await first.stop();
  const path = join(dir, "fixtures/peer/cert.pem");
  writeFileSync(path, "");
  const member = await spawnMember("quord", { dir, flags, ports: first.ports });
  await member.exited;
  assert.match(member.log(), new RegExp(`${path} or .* is damaged; delete both`));
});
