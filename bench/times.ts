/**
 * What stored times cost a put and the page file, beside the last commit without them. Two members
 * get the same small puts in turn. Two equal members differ by a tenth and more, so the result is
 * the median of several pairs.
 *
 *   npm run bench -- times [--pairs 8] [--puts 100000] [--before 2e5ce5d] [--after COMMIT]
 *
 * --after takes the place of this checkout. d56fd77 is the first commit with times.
 */
import { join } from "node:path";
import { parseArgs } from "node:util";
import { maintenance } from "../src/client/core/index.ts";
import { serverProgram } from "../test/lib/binaries.ts";
import { cpuSeconds } from "../test/lib/cpu.ts";
import { earlierQuord } from "../test/lib/earlier-quord.ts";
import { median } from "../test/lib/figures.ts";
import { type Member, startMember } from "../test/lib/processes.ts";
import { clientOf, putSmall, WARM_UP_PUTS } from "./lib/in-turn.ts";

const MORE_CPU_MAX = 0.05;
const BYTES_MAX = 4;

const { values } = parseArgs({
  options: {
    pairs: { type: "string", default: "8" },
    puts: { type: "string", default: "100000" },
    before: { type: "string", default: "2e5ce5d" },
    after: { type: "string" },
  },
});
const puts = Number(values.puts);
const programs = [values.before, values.after].map((commit) =>
  commit === undefined ? serverProgram("quord") : join(earlierQuord(commit), "quord"),
);

/**
 * Returns the fraction of CPU time, and the bytes per revision, that the later program needs in
 * addition.
 */
async function measurePair(isReversed: boolean): Promise<{ more: number; bytes: number }> {
  const members: Member[] = [];
  for (const at of isReversed ? [1, 0] : [0, 1]) {
    members[at] = await startMember("quord", { program: programs[at]! });
  }
  const clients = members.map(clientOf);
  const inOrder = isReversed ? clients.toReversed() : clients;
  await putSmall(inOrder, WARM_UP_PUTS);
  const begun = members.map(({ pid }) => cpuSeconds(pid));
  await putSmall(inOrder, puts);
  const [before, after] = members.map(
    ({ pid }, at) => ((cpuSeconds(pid) - begun[at]!) * 1e6) / puts,
  );
  const sizes: number[] = [];
  for (const client of clients) {
    // Afterwards all is committed, and no page is half empty by chance.
    await client.call(maintenance.defragment, {});
    sizes.push((await client.call(maintenance.status, {})).dbSizeInUse);
    client.close();
  }
  await Promise.all(members.map((member) => member.kill()));
  const bytes = (sizes[1]! - sizes[0]!) / (WARM_UP_PUTS + puts);
  console.log(
    `${before!.toFixed(1)} µs a put, then ${after!.toFixed(1)}; ${bytes.toFixed(1)} bytes`,
  );
  return { more: after! / before! - 1, bytes };
}

const pairs = [];
for (let at = 0; at < Number(values.pairs); at++) pairs.push(await measurePair(at % 2 === 1));
const more = median(pairs.map((pair) => pair.more));
const bytes = median(pairs.map((pair) => pair.bytes));
console.log(`${(100 * more).toFixed(1)} % more CPU time, ${bytes.toFixed(1)} bytes a revision`);
process.exit(more <= MORE_CPU_MAX && bytes <= BYTES_MAX ? 0 : 1);
