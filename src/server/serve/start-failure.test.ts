import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { serverProgram } from "../../../test/lib/binaries.ts";
import { Logger } from "../../common/observe/index.ts";
import { FlagError } from "../config/flags.ts";
import { reportFailure } from "./start-failure.ts";

type Line = Readonly<Record<string, unknown>>;

/** The exit status and the lines of the log, without time and caller. */
function tell(error: unknown): { status: number; said: Line[] } {
  const said: Line[] = [];
  const write = (line: string) => {
    const { level, msg, error: why, dir } = JSON.parse(line);
    said.push({ level, msg, ...(why && { error: why }), ...(dir && { dir }) });
  };
  const logger = new Logger({
    level: "info",
    sinks: [{ write, flush: () => {}, onLost: () => {} }],
  });
  return { status: reportFailure(error, logger, []), said };
}

function failureOf(work: () => unknown): unknown {
  try {
    work();
  } catch (error) {
    return error;
  }
  return assert.fail("it did not fail");
}

test("a failed system call is logged as fatal, in Go's words instead of Node's", () => {
  const error = failureOf(() => readFileSync("/dev/null/x"));
  const reason = "open /dev/null/x: not a directory";
  assert.deepEqual(tell(error), {
    status: 1,
    said: [{ level: "fatal", msg: "discovery failed", error: reason }],
  });
});

test("errors with a message of their own in etcd's log keep that message", () => {
  const fields = { dir: "d", error: "open d: permission denied" };
  assert.deepEqual(tell(new FlagError("failed to list data directory", "fatal", fields)), {
    status: 1,
    said: [{ level: "fatal", msg: "failed to list data directory", ...fields }],
  });
});

const folder = mkdtempSync(join(tmpdir(), "start-failure-"));
after(() => rmSync(folder, { recursive: true }));

test("the reason of a failed start is written to the configured log file, in its format", () => {
  const dir = join(folder, "loop");
  symlinkSync("loop", dir);
  const reason = `open ${dir}: too many levels of symbolic links`;
  const records = {
    json: new RegExp(`"level":"fatal".*"failed to list data directory".*"error":"${reason}"`),
    console: new RegExp(`\tfatal\t.*\tfailed to list data directory\t{.*"error": "${reason}"}`),
  };
  for (const [format, record] of Object.entries(records)) {
    const log = join(folder, format);
    const flags = [`--data-dir=${dir}`, `--log-outputs=${log}`, `--log-format=${format}`];
    const { status, stdout, stderr } = spawnSync(serverProgram("quord"), ["--name=m", ...flags]);
    assert.deepEqual([status, String(stdout), String(stderr)], [1, "", ""]);
    assert.match(readFileSync(log, "utf8"), record);
  }
});
