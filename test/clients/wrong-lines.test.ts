/** Wrong command lines at a real terminal, whose advice needs no server. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ctlProgram, serverProgram } from "../lib/binaries.ts";
import { run } from "../lib/processes.ts";
import { atTerminal, textOfTerminal } from "../lib/terminal.ts";

const [QUORD, CTL] = [serverProgram("quord"), ctlProgram("quord")];
const NOWHERE = "--endpoints=127.0.0.1:1 --dial-timeout=1ms --command-timeout=1ms";

const LINES: readonly (readonly [program: string, line: string, advice: RegExp])[] = [
  [CTL, "console --port 8080", /own address is --listen/],
  [CTL, "--endpoints 127.0.0.1:1, 127.0.0.1:2 get a", /without spaces/],
  [CTL, "version --endpoints=127.0.0.1:1, 127.0.0.1:2", /without spaces/],
  [CTL, "--endpoints 127.0.0.1:1, version", /^(?!.*without spaces)/s],
  [CTL, `${NOWHERE} run --env app/ -- 'npm start'`, /leave the quotes out/],
  [CTL, `${NOWHERE} run --env app/ -- sh -c 'npm start'`, /^(?!.*quotes)/s],
  [QUORD, "backup list", /^(?!.*--to).*quordutl backup list/s],
  [QUORD, "backup --endpoints 127.0.0.1:1, 127.0.0.1:2", /without spaces/],
  [QUORD, "backup --retention 7d", /168h/],
];

for (const [program, line, advice] of LINES) {
  test(`${line} gets fitting advice`, async () => {
    const { stdout } = await run(...atTerminal("sh", ["-c", `NO_COLOR=1 "$0" ${line}`, program]));
    assert.match(textOfTerminal(stdout), advice);
  });
}
