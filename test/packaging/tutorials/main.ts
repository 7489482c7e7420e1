/**
 * `npm run suite -- tutorials [NAME...]`: types the pages of docs/tutorials, by default all, each
 * in an empty folder and a network namespace. Each `sh` block must print exactly the `text` block
 * after it, and fail only if that shows an error. At the end, no file and no process may be left.
 */
import { readdirSync, readFileSync, symlinkSync } from "node:fs";
import { basename, join } from "node:path";
import { ctlProgram, needPeer, ROOT, serverProgram } from "../../lib/binaries.ts";
import { runCommand, say, skip } from "../../lib/cluster/command.ts";
import { condaProgram, needKubeApiServer } from "../../lib/conda.ts";
import { type GuideStep, stepsIn } from "../../lib/manual/commands.ts";
import { freshDir } from "../../lib/processes.ts";
import { needProgram } from "../../lib/system-programs.ts";
import { sh } from "../package/reader.ts";
import { hasNamespaces, quoted, runBlocks } from "../package/readme.ts";
import { normalForm } from "./masks.ts";

const PAGES = join(ROOT, "docs/tutorials");
const KUBECTL = { spec: "kubernetes-client=1.34.3", folder: "kubectl-1.34.3", program: "kubectl" };

/** What each page tells its reader to install, besides quord. */
const NEEDS: Readonly<Record<string, () => Record<string, string>>> = {
  discovery: () => ({
    curl: needProgram("curl"),
    dig: needProgram("dig"),
    python3: needProgram("python3"),
  }),
  kubernetes: () => ({
    "kube-apiserver": needKubeApiServer(),
    kubectl: condaProgram(KUBECTL) ?? skip("needs micromamba"),
  }),
  moving: () => ({ etcd: needPeer("etcd-3.5") }),
};

/** These lookups change nothing. A reader on a busy machine repeats one until the answer is there. */
const LOOKUP = /^(dig|curl -s|quordctl service show) .*$/;
const LOOKUP_TRIES = 30;

/** As in a terminal, a failed command does not end the shell. */
const PRELUDE = "set +e";

if (!(await hasNamespaces())) skip("needs ip and namespaces");
const given = process.argv.slice(2);
const names = given.length > 0 ? given : readdirSync(PAGES).map((file) => basename(file, ".md"));

await runCommand("tutorials", async () => {
  const problems: string[] = [];
  for (const name of names) problems.push(...(await typeTutorial(name)));
  return problems;
});

async function typeTutorial(name: string): Promise<string[]> {
  const [folder, results] = [freshDir(), freshDir()];
  const page = readFileSync(join(PAGES, `${name}.md`), "utf8");
  const [steps, blocks] = [stepsIn(page), page.split("```sh").length - 1];
  if (steps.length === 0 || steps.length !== blocks)
    return [`${name}: ${steps.length} of its ${blocks} shell blocks would be typed`];
  const script = [
    `${PRELUDE}; PATH=${quoted(programsOf(name))}:$PATH`,
    ...steps.map((step, i) => recorded(step, join(results, `${i}`))),
    `sleep 1; jobs -r > ${quoted(join(results, "jobs"))}`,
  ];
  await runBlocks(folder, script.map(sh));

  const read = (file: string): string => readFileSync(join(results, file), "utf8");
  const problems = steps.flatMap(({ command, output: shown }, i) => {
    const [printed, status] = [read(`${i}`), Number(read(`${i}.status`))];
    const isSame = normalForm(printed) === normalForm(shown);
    if (isSame && (status !== 0) === /^Error: /m.test(shown)) return [];
    return [
      `${command}\nended with status ${status}, and printed:\n${printed}The page shows:\n${shown}`,
    ];
  });
  for (const left of [readdirSync(folder).join(" "), read("jobs")])
    if (left !== "") problems.push(`left after the last step: ${left}`);
  say(`${name}.md: ${steps.length} blocks typed`);
  return problems.map((problem) => `${name}.md: ${problem}`);
}

/** The commands of a step, with their output in `file` and their status beside that file. */
function recorded({ command, output }: GuideStep, file: string): string {
  const once = `{\n${command}\n} > ${quoted(file)} 2>&1; echo $? > ${quoted(`${file}.status`)}`;
  if (!LOOKUP.test(command)) return once;
  const inAnyOrder = `sed 's/"revision":[0-9]*//' | sort`;
  const expected = `"$(printf %s ${quoted(output)} | ${inAnyOrder})"`;
  return `for _ in $(seq ${LOOKUP_TRIES}); do
    ${once}
    [ "$(cat ${quoted(file)} | ${inAnyOrder})" = ${expected} ] && break
    sleep 1
  done`;
}

/** A folder for the PATH, with the programs under the names that the page uses. */
function programsOf(name: string): string {
  const folder = freshDir();
  const own = { quord: serverProgram("quord"), quordctl: ctlProgram("quord") };
  for (const [command, path] of Object.entries({ ...own, ...NEEDS[name]?.() }))
    symlinkSync(path, join(folder, command));
  return folder;
}
