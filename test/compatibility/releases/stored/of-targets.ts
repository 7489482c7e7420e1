/** What an agent stores about its targets: its own files, and those that a stage has replaced. */
import type { Daemon } from "../../../lib/daemon.ts";
import type { Fixture } from "../fixture.ts";
import type { Part } from "../part.ts";
import { storedPart } from "./stored-part.ts";

/** A folder with files: those of the keys (`old`), the stage (`new`) or the machine (`own`). */
type Version = "old" | "new" | "own";

/** A prefix, whose keys go to a folder and a single file in `etc/NAME`. */
interface Site {
  readonly name: string;
  /** A site that begins with its `own` files has no keys. */
  readonly first: Version;
  /** How the reader ends the site's stage. Without it, the site has no stage. */
  readonly ending?: "--continue" | "--abort";
}

const SITES: readonly Site[] = [
  { name: "settled", first: "old" },
  { name: "continued", first: "old", ending: "--continue" },
  { name: "aborted", first: "old", ending: "--abort" },
  { name: "first-continued", first: "own", ending: "--continue" },
  { name: "first-aborted", first: "own", ending: "--abort" },
];
const STAGED: readonly Site[] = SITES.filter(({ ending }) => ending !== undefined);

const entryOf = (source: object, target: string): object => ({
  ...source,
  target,
  stages: true,
  reload: ["sh", "-c", `echo ${target} >> reloads`],
});

const AGENT_FILE: string = JSON.stringify({
  machine: "web1",
  "state-dir": "state",
  templates: SITES.flatMap(({ name }) => [
    entryOf({ prefix: `${name}/folder/` }, `etc/${name}/folder`),
    entryOf({ key: `${name}/file` }, `etc/${name}/file`),
  ]),
});

const MAKE_VERSIONS = `
mkdir -p {old,new}/folder/sub own/folder
for version in old new own; do
  echo $version | tee $version/file > $version/folder/changed
  echo same > $version/folder/same
done
echo sub | tee old/folder/sub/removed > new/folder/sub/added
chmod 640 own/file own/folder/changed`;

/** The file `local` never has a key. */
function install({ name, first }: Site): string {
  const put = `quordctl put ${name}/$file < old/$file`;
  return [
    `mkdir -p etc/${name}/folder`,
    `touch etc/${name}/folder/local`,
    first === "own"
      ? `cp -a own/. etc/${name}`
      : `for file in $(cd old; find * -type f); do ${put}; done`,
  ].join("\n");
}

const deployNew = (name: string): string => `quordctl deploy ${name}/ new --prune --hold 0s --yes`;

/**
 * The release's agent stops with four stages open. The reader takes its targets over without a
 * reload, continues two stages, and aborts the others.
 */
export const TARGETS: Part = storedPart({
  name: "targets",
  since: "11da46db",
  accepted: [],
  async write(fixture) {
    fixture.write({ "agent.yaml": AGENT_FILE });
    await fixture.serve();
    await fixture.run(MAKE_VERSIONS, ...SITES.map(install));
    const agent = await startAgent(fixture);
    for (const { name } of STAGED) await fixture.run(`${deployNew(name)} --machines web1`);
    await agent.stop();
    await fixture.run("rm reloads");
  },
  async read(fixture) {
    await fixture.serve();
    await startAgent(fixture);
    for (const { name } of STAGED) {
      const staged = `$(quordctl rollout ${name}/ | grep -c '^web1  *staged ')`;
      await fixture.run(`until [ ${staged} = 2 ]; do sleep 0.2; done`);
    }
    await fixture.run("if [ -e reloads ]; then cat reloads >&2; exit 1; fi");
    await assertSites(fixture, ({ first, ending }) => (ending === undefined ? first : "new"));
    for (const { name, ending } of STAGED)
      await fixture.run(`quordctl deploy ${name}/ ${ending} --yes`);
    // The agent must still know which files are its own, to remove those and no others.
    await fixture.run(deployNew("settled"));
    await assertSites(fixture, ({ first, ending }) => (ending === "--abort" ? first : "new"));
    await fixture.show("sort reloads", "find etc ! -path '*/.*' -printf '%p %m\\n' | sort");
  },
});

async function startAgent(fixture: Fixture): Promise<Daemon> {
  const agent = fixture.spawn("quord agent --config agent.yaml");
  await fixture.run("quordctl rollout settled/ --wait 100s");
  return agent;
}

/** Rejects unless each site has exactly its version and its local file. */
async function assertSites(fixture: Fixture, versionOf: (site: Site) => Version): Promise<void> {
  // 2.0.0 keeps its records beside the files.
  const tolerated = fixture.build.name === "11da46db" ? "--exclude '.*.quord-*'" : "";
  for (const site of SITES) {
    await fixture.run(
      `ls etc/${site.name}/folder/local`,
      `diff -r --exclude local ${tolerated} ${versionOf(site)} etc/${site.name} >&2`,
    );
  }
}
