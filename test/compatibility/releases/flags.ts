/** Every command and flag of the help texts with its default, and members that start from settings. */
import { helpOutline } from "../cli/help-outline.ts";
import { helpPages } from "../cli/help-pages.ts";
import { Fixture } from "./fixture.ts";
import { onEachBuild, type Part } from "./part.ts";
import { type ByRelease, inputsFor } from "./releases.ts";

/** Commands whose help texts have the form of the tools'. Their subcommands are found there. */
const COMMANDS: ByRelease<string> = {
  a6b5825: ["quordctl", "quordutl"],
  "349ef9c": ["quord gateway start", "quord grpc-proxy start"],
  "41e0e260": ["quord agent", "quord backup"],
};

const FILES = {
  "quord.yaml":
    "name: file\ndata-dir: from-file\nsnapshot-count: 500\nauto-compaction-retention: '2'\n",
  members: "listed=http://127.0.0.1:2380\n",
};

const STARTS: ByRelease<string> = {
  a6b5825: [
    "quord",
    "quord --name flags --wal-dir wal -heartbeat-interval=50 --election-timeout 600 --quota-backend-bytes 100000000 --auto-compaction-mode revision --auto-compaction-retention 100",
    "ETCD_NAME=variables ETCD_MAX_REQUEST_BYTES=4000000 ETCD_CORS=http://shop.test:80 ETCD_UNKNOWN=1 ETCD_ROOT_PASSWORD=word quord",
    "ETCD_NAME=ignored quord --config-file quord.yaml",
  ],
  "41e0e260": [
    "quord --name old --enable-v2=false --experimental-initial-corrupt-check --max-cluster-version 3.6",
  ],
  "645cba7c": ["ETCD_ENABLE_V2=true quord --name listed --members-file members --audit-log audit"],
  "7d46c9a0": ["quord --name checked --verify-interval 1h"],
  "7d836e23": ["ETCD_FAIR_SHARES=true quord --name shared"],
  d201de1a: ["quord --name compacting --compact-on-low-space"],
};

/** Fields of the start's log line that describe the program, and not its settings. */
const OF_THE_PROGRAM = /\.(ts|caller|git-sha|(go|node|quord)-version)$/;

export const FLAGS: Part = {
  name: "flags",
  since: "a6b5825",
  accepted: [
    {
      until: "a6b5825",
      name: /\.feature-gates$/,
      after: /^""$/,
      reason: "The log names only the gates that were set, as etcd's does.",
    },
  ],
  run: onEachBuild(async (build) => {
    await using fixture = new Fixture(build);
    for (const command of inputsFor(build, COMMANDS)) await recordHelp(fixture, command);
    await recordServerHelp(fixture);
    fixture.write(FILES);
    for (const line of inputsFor(build, STARTS)) await recordStart(fixture, line);
    return fixture.results.masked(OF_THE_PROGRAM);
  }),
};

async function recordHelp(fixture: Fixture, program: string): Promise<void> {
  const pages = await helpPages((words) => fixture.run(`${program} ${words.join(" ")} --help`));
  for (const { command, text } of pages) {
    const name = `${program} ${command}`.trimEnd();
    fixture.results.set(name, "a command");
    for (const [line, flag] of helpOutline(text).matchAll(/^ {2}(?:-\w, | {4})(--\S+).*/gm))
      fixture.results.set(`${name} ${flag}`, line.trim());
  }
}

async function recordServerHelp(fixture: Fixture): Promise<void> {
  const help = await fixture.run("quord --help");
  for (const [, flag, usual] of help.matchAll(/^ {2}(--[\w-]+) ('.*')/gm))
    fixture.results.set(`quord ${flag}`, usual!);
}

async function recordStart(fixture: Fixture, line: string): Promise<void> {
  await (await fixture.serve(`${line} 2> log`)).stop();
  fixture.results.add(`start of ${line}`, await fixture.run("grep 'starting an etcd server' log"));
}
