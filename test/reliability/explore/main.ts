/**
 * Visits every state of small clusters within the bounds of a story; see README.md here.
 * Read `search.ts` first, then `stories.ts`, `invariants.ts` and `model.ts` of each model.
 *
 *   npm run suite -- explore [STORY ...]
 *   npm run suite -- explore STORY --budget puts=1,crashes=2     with other bounds
 *   npm run suite -- explore --planted [NAME ...]                finds each of the bugs below
 */
import { parseArgs } from "node:util";
import { runScript } from "../sim/cluster/processes.ts";
import { CONSENSUS_STORIES, type ConsensusStory } from "./consensus/stories.ts";
import { MEMBERS_FILE_STORIES, type MembersFileStory } from "./members-file/stories.ts";
import { openFields } from "./open-fields.ts";
import { type Budget, KINDS, type Model, search, type Verdict } from "./search.ts";

const STORIES = [...CONSENSUS_STORIES, ...MEMBERS_FILE_STORIES];

/** Bugs of `sim` and `sim-members`, each with stories that must all find it. */
const PLANTS: Readonly<Record<string, readonly string[]>> = {
  "change-over-snapshot": ["grow-snapshot"],
  "commit-index-two-changes-behind": ["grow"],
  "lone-voter-answers-early": ["replica"],
  "read-without-quorum": ["grow-late"],
  "ack-before-sync": ["slow-follower"],
  "vote-forgotten": ["elections"],
  "campaign-before-sync": ["old-votes", "old-votes-no-pre-vote"],
  "members-founds-alone": ["file-twin"],
  "members-aside-before-removal": ["file-repair"],
  "members-one-file-removes": ["file-removal"],
};

/** The exit code of a single story with a violation. Any other failure has the code 1. */
const VIOLATED = 3;

const { values, positionals } = parseArgs({
  options: { budget: { type: "string" }, planted: { type: "boolean", default: false } },
  allowPositionals: true,
});

async function runStories(): Promise<number> {
  const names = chosenOf(STORIES.map(({ name }) => name));
  if (names.length === 1) return runStory(STORIES.find(({ name }) => name === names[0])!);
  const failed: string[] = [];
  for (const name of names) if ((await inOwnProcess(name)) !== 0) failed.push(name);
  const summary = `explore: ${names.length - failed.length} of ${names.length} stories hold`;
  console.log(failed.length === 0 ? summary : `${summary}; failed: ${failed.join(" ")}`);
  return failed.length === 0 ? 0 : 1;
}

async function runStory(listed: ConsensusStory | MembersFileStory): Promise<number> {
  const story = { ...listed, budget: { ...listed.budget, ...givenBudget() } };
  openFields();
  const model: Model<unknown> =
    "voters" in story
      ? await (await import("./consensus/model.ts")).consensusModel(story)
      : (await import("./members-file/model.ts")).membersFileModel(story);
  const { verdict, states, steps, events } = await search(model, story);
  const { user, system } = process.cpuUsage();
  const seconds = Math.round((user + system) / 1e6);
  const bounds = Object.entries(story.budget).map((bound) => bound.join("="));
  console.log(`${story.name} (${bounds}): ${states} states, ${steps} steps, ${seconds} s of CPU`);
  for (const line of linesOf(verdict, events)) console.log(`    ${line}`);
  if (verdict.kind === "violated") return VIOLATED;
  return verdict.kind === "holds" ? 0 : 1;
}

function linesOf(verdict: Verdict, events: ReadonlyMap<string, number>): string[] {
  switch (verdict.kind) {
    case "holds":
      return [`holds, with these steps: ${[...events].map((one) => one.join(" ")).join(", ")}`];
    case "violated": {
      const steps = verdict.trace.map((text, at) => `${at + 1}. ${text}`);
      return [...steps, `VIOLATION: ${verdict.violation}`];
    }
    case "unfinished":
      return ["UNFINISHED: the story has too many states"];
    case "vacuous":
      return [`NEVER REACHED: ${verdict.missing.join(", ")}`];
  }
}

async function findPlants(): Promise<number> {
  const names = chosenOf(Object.keys(PLANTS));
  console.log("without a bug:");
  for (const story of new Set(names.flatMap((name) => PLANTS[name]!))) {
    if ((await inOwnProcess(story)) !== 0) return 1;
  }
  let found = 0;
  for (const name of names) {
    console.log(`\nwith ${name}:`);
    const missed: string[] = [];
    for (const story of PLANTS[name]!) {
      if ((await inOwnProcess(story, name)) !== VIOLATED) missed.push(story);
    }
    if (missed.length === 0) found++;
    else console.log(`    NOT FOUND by ${missed.join(", ")}`);
  }
  console.log(`planted: ${found} of ${names.length} found`);
  return found === names.length ? 0 : 1;
}

/** A search keeps all its states until its process ends. */
function inOwnProcess(story: string, plant?: string): Promise<number> {
  const budget = values.budget === undefined ? [] : ["--budget", values.budget];
  return runScript([import.meta.filename, story, ...budget], console.log, plant);
}

function chosenOf(all: readonly string[]): readonly string[] {
  const unknown = positionals.find((name) => !all.includes(name));
  if (unknown !== undefined) throw new Error(`there is no ${unknown}, but ${all.join(", ")}`);
  return positionals.length > 0 ? positionals : all;
}

function givenBudget(): Budget {
  const bounds = (values.budget?.split(",") ?? []).map((bound) => {
    const [, kind, count] = /^(\w+)=(\d+)$/.exec(bound) ?? [];
    if (KINDS.some((one) => one === kind)) return [kind, Number(count)];
    throw new Error(`--budget has "${bound}", and takes KIND=COUNT for ${KINDS.join(", ")}`);
  });
  return Object.fromEntries(bounds);
}

process.exitCode = await (values.planted ? findPlants() : runStories());
