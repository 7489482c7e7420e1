import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import {
  constants,
  existsSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
} from "node:fs";
import { request } from "node:http";
import { Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { after, type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { logOptions, makeConfig, parseFlags } from "../config/index.ts";
import { openLogger } from "../../common/observe/index.ts";
import { serve } from "./serve.ts";

const root = mkdtempSync(join(tmpdir(), "audit-"));
after(() => rmSync(root, { recursive: true }));

const LIMIT = { timeout: 300_000 };
const base64 = (key: string): string => Buffer.from(key).toString("base64");
/** The line of this txn has about 40 kB. */
const WIDE = {
  success: Array.from({ length: 16 }, () => ({
    request_range: {
      key: base64("\x01".repeat(256)),
      range_end: base64("\x02".repeat(256)),
      serializable: true,
    },
  })),
};

async function until(holds: () => unknown): Promise<void> {
  while (!(await holds())) await sleep(10);
}

function auditLines(log: string): Record<string, unknown>[] {
  const lines = log
    .split("\n")
    .slice(0, -1)
    .map((line) => JSON.parse(line));
  return lines.filter(({ logger }) => logger === "audit");
}

const linesOf = (path: string) => (existsSync(path) ? auditLines(readFileSync(path, "utf8")) : []);

function pathIn(name: string, kind?: "pipe"): string {
  const path = join(mkdtempSync(join(root, "out-")), name);
  if (kind === "pipe") execFileSync("mkfifo", [path]);
  return path;
}

/** A member that audits everything, and is called over HTTP. */
async function start(t: TestContext, ...more: string[]) {
  const folder = mkdtempSync(join(root, "m-"));
  const socketPath = join(folder, "client");
  const logPath = join(folder, "log");
  const flags = parseFlags(
    [
      `--data-dir=${folder}/data`,
      `--listen-client-urls=unix://${socketPath}`,
      `--listen-peer-urls=unix://${folder}/peer`,
      "--advertise-client-urls=http://localhost:2379",
      `--log-outputs=${logPath}`,
      "--log-level=warn",
      ...more,
    ],
    {},
  );
  const running = await serve(makeConfig(flags), openLogger(logOptions(flags)), (error) =>
    assert.fail(error as Error),
  );
  await running.ready;
  let stopped: Promise<void> | undefined;
  const stop = () => (stopped ??= running.stop());
  t.after(stop);
  const ask = (method: string, path: string, body = "") =>
    new Promise<string>((resolve, reject) => {
      request({ socketPath, method, path }, (answer) => resolve(text(answer)))
        .on("error", reject)
        .end(body);
    });
  const post = async (path: string, body: object) =>
    assert.match(await ask("POST", `/v3/kv/${path}`, JSON.stringify(body)), /"header"/);
  const put = (key: string, value = "") => post("put", { key: base64(key), value: base64(value) });
  await put("quord-policies/all", '{"version":1,"prefix":"","audit":"all"}');
  return {
    logPath,
    stop,
    ask,
    put,
    flood: async (calls: number) => {
      for (let i = 0; i < calls; i++) await post("txn", WIDE);
    },
    dropped: async () =>
      Number(/^quord_audit_dropped_total (\d+)/m.exec(await ask("GET", "/metrics"))![1]),
  };
}

test("calls as JSON and of /v1/ have lines in the log, whatever its level", LIMIT, async (t) => {
  const { logPath, ask, put, stop } = await start(t);
  await put("a");
  await ask("PUT", "/v1/keys/b", "value");
  await stop();
  assert.deepEqual(
    linesOf(logPath).map(({ ranges, result, revision }) => [
      (ranges as object[])[0],
      result,
      revision,
    ]),
    [
      [{ op: "put", key: "a" }, "ok", 3],
      [{ op: "put", key: "b" }, "ok", 4],
    ],
  );
});

test("the file is private, and is made anew after it was renamed or removed", LIMIT, async (t) => {
  const path = pathIn("audit.log");
  const { logPath, put } = await start(t, `--audit-log=${path}`);
  for (const clear of [() => {}, () => renameSync(path, `${path}.1`), () => rmSync(path)]) {
    clear();
    await put("a");
    await until(() => linesOf(path).length === 1);
    assert.equal(statSync(path).mode & 0o777, 0o600);
  }
  assert.deepEqual(linesOf(logPath), []);
});

test("the file is rotated like the log, and no line is lost", LIMIT, async (t) => {
  const path = pathIn("audit.log");
  const rotation = ["--enable-log-rotation", '--log-rotation-config-json={"maxsize":1}'];
  const { flood, stop } = await start(t, `--audit-log=${path}`, ...rotation);
  await flood(30);
  await stop();
  const files = readdirSync(join(path, "..")).map((name) => join(path, "..", name));
  assert.deepEqual([files.length, files.flatMap(linesOf).length], [2, 30]);
});

test(
  "a pipe that nobody reads costs lines, and its next reader learns how many",
  LIMIT,
  async (t) => {
    const path = pathIn("pipe", "pipe");
    const { flood, dropped } = await start(t, `--audit-log=${path}`);
    await flood(250);
    await sleep(300);
    const count = await dropped();
    assert.ok(count > 0);
    let read = "";
    const reader = new Socket({
      fd: openSync(path, constants.O_RDONLY | constants.O_NONBLOCK),
      writable: false,
    });
    t.after(() => reader.destroy());
    let ends = 0;
    reader.setEncoding("utf8").on("data", (chunk: string) => {
      read += chunk;
      ends += chunk.split("\n").length - 1;
    });
    await until(() => ends === 250 - count + 1);
    assert.deepEqual(
      auditLines(read).flatMap((line) => line.dropped ?? []),
      [count],
    );
  },
);

test("a stuck pipe does not hold the stop, and the log tells of the loss", LIMIT, async (t) => {
  const { flood, stop, logPath } = await start(t, `--audit-log=${pathIn("pipe", "pipe")}`);
  await flood(10);
  await stop();
  await until(() =>
    /without all audit lines written","lines":9\b/.test(readFileSync(logPath, "utf8")),
  );
});

test(
  "on a full disk the member goes on, and reports the loss when there is space",
  LIMIT,
  async (t) => {
    const path = pathIn("audit.log");
    symlinkSync("/dev/full", path);
    const { put, dropped } = await start(t, `--audit-log=${path}`);
    for (const key of "abc") await put(key);
    await until(async () => (await dropped()) === 3);
    rmSync(path);
    await until(() => linesOf(path).length > 0);
    assert.deepEqual(
      linesOf(path).map((line) => line.dropped),
      [3],
    );
  },
);

test("a path that cannot be used stops the start, and is named", LIMIT, async (t) => {
  await assert.rejects(start(t, `--audit-log=${root}`), /--audit-log: .*audit-.*is a directory/);
  await assert.rejects(
    start(t, "--log-outputs=stderr", "--audit-log=stderr"),
    /as --log-outputs does/,
  );
});
