/** What keeps a member from serving wrong data: checksums, and records of damage and takeovers. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Fixture } from "../fixture.ts";
import type { Part } from "../part.ts";
import { rootCtl, writeContents } from "./contents.ts";
import { storedPart } from "./stored-part.ts";

const DATABASE = "default.etcd/member/snap/db";

/** A reader that ignored the stored checksums would open the files too, so they are damaged. */
export const CHECKSUMS: Part = storedPart({
  name: "checksums",
  since: "7d46c9a0",
  accepted: [],
  write: writeValue,
  async read(fixture) {
    await fixture.show("quordutl verify default.etcd -w json");
    await fixture.run(
      "cp -a default.etcd other",
      "sed -i 's/^./_/' other/member/wal/directory-ids",
    );
    await (await fixture.serve("quord --data-dir other 2> log")).stop();
    // Without its checksum, the file would be called "damaged, or of a later version".
    await fixture.show(`grep -o '"it is damaged"' log`);
    changeValue(fixture);
    await fixture.show("{ quordutl verify default.etcd || echo status $?; } | grep 'status 1'");
    await meetDamage(fixture);
  },
});

/** The code of `--accept-damage` belongs to one record, so a reader that wrote a new one fails. */
export const DAMAGE: Part = storedPart({
  name: "damage",
  since: "7d46c9a0",
  accepted: [],
  async write(fixture) {
    await writeValue(fixture);
    changeValue(fixture);
    await meetDamage(fixture);
    await fixture.run("grep -Eom 1 -e '--accept-damage=[0-9a-f]{8}' log | uniq > flag");
  },
  async read(fixture) {
    await meetDamage(fixture);
    await fixture.show("cat default.etcd/member/wal/damaged", "grep -Fqf flag log");
    await fixture.serve("quord $(< flag)");
    await fixture.show("quordctl put k mended --prev-kv");
  },
});

async function writeValue(fixture: Fixture): Promise<void> {
  const member = await fixture.serve();
  await fixture.run("quordctl put k original");
  await member.stop();
}

/** Only a checksum shows this change, since the file keeps its structure. */
function changeValue({ dir }: Fixture): void {
  const path = join(dir, DATABASE);
  writeFileSync(path, readFileSync(path, "latin1").replaceAll("original", "tampered"), "latin1");
}

/** Runs the member until it reports damage, and leaves its output in the file `log`. */
async function meetDamage(fixture: Fixture): Promise<void> {
  await (
    await fixture.start("quord 2> log", "curl -f localhost:2379/damage && grep accept-damage= log")
  ).stop();
}

/** The release finishes one takeover. It is killed in another, before its last rename. */
export const TAKEOVER: Part = storedPart({
  name: "takeover",
  since: "7d46c9a0",
  accepted: [],
  async write(fixture) {
    const member = await fixture.serve("quord --bcrypt-cost 4");
    await writeContents(fixture);
    await member.stop();
    await fixture.run("cp -a default.etcd finished", "quordutl takeover finished");
    const kill = "strace -f -P $PWD/default.etcd/member.takeover -e inject=/^rename:signal=KILL";
    await fixture.attempt(`${kill} quordutl takeover $PWD/default.etcd`);
    await fixture.run("ls default.etcd/takeover.json default.etcd/member.takeover");
  },
  async read(fixture, writer) {
    await fixture.show("{ timeout 60 quord || echo status $?; } | grep -x 'status 1'");
    await fixture.show("quordutl takeover default.etcd -w json");
    for (const dir of ["default.etcd", "finished"]) {
      const member = await fixture.serve(`quord --data-dir ${dir}`);
      for (const command of AFTER_TAKEOVER)
        await fixture.show(`${rootCtl(writer)} ${command} # in ${dir}`);
      await member.stop();
    }
  },
});

const AFTER_TAKEOVER = [
  "get '' --prefix -w fields | grep -v RaftTerm | sha256sum",
  "lease list | sort",
  "member list",
  "put k/a newer --prev-kv",
];
