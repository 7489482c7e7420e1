/** An encrypted backup with a snapshot and the log after it, and the retention of a destination. */
import type { Part } from "../part.ts";
import { isSince } from "../releases.ts";
import { showContents, writeContents } from "./contents.ts";
import { storedPart } from "./stored-part.ts";

const BACKUPS = "backups --encryption-key-file key";
const ONCE = `quord backup --to ${BACKUPS} --once`;

export const BACKUP: Part = storedPart({
  name: "backup",
  since: "41e0e260",
  accepted: [],
  async write(fixture) {
    fixture.write({ key: "07".repeat(32) });
    await fixture.serve("quord --bcrypt-cost 4");
    await fixture.run(ONCE);
    await writeContents(fixture);
    await fixture.run(`${ONCE} --user root:secret`);
  },
  async read(fixture, writer) {
    await fixture.show(
      `quordutl backup list ${BACKUPS} -w json`,
      `quordutl backup get ${BACKUPS} k/ --prefix --at 2`,
    );
    // The reader continues the backup, so the restore needs objects of both builds.
    const member = await fixture.serve();
    await fixture.run("quordctl --user root:secret put later 1", `${ONCE} --user root:secret`);
    await member.stop();
    await fixture.show(
      `quordutl backup verify ${BACKUPS} > /dev/null`,
      `quordutl backup get ${BACKUPS} later`,
    );
    await fixture.run(`quordutl backup restore ${BACKUPS} --bump-revision 0 --data-dir restored`);
    await fixture.serve("quord --data-dir restored");
    await showContents(fixture, writer);
  },
});

const WITH_SNAPSHOT = "quord backup --to backups --once --snapshot-interval 1ms";

export const RETENTION: Part = storedPart({
  name: "retention",
  since: "41e0e260",
  accepted: [
    {
      until: "41e0e260",
      name: /--retention 1ms/,
      before: /deleted/,
      after: /kept/,
      reason:
        "One mistyped retention deleted the backups. Shortening now takes --shorten-retention.",
    },
  ],
  async write(fixture) {
    await fixture.serve();
    for (const n of [1, 2, 3])
      await fixture.run(`quordctl put k ${n}`, `${WITH_SNAPSHOT} --retention 720h`);
    await fixture.run("find backups -type f | sort > objects");
  },
  async read(fixture, writer) {
    await fixture.serve();
    await fixture.show(
      `quordctl put k 4; ${WITH_SNAPSHOT} --retention 1ms; ls $(< objects) > /dev/null && echo kept || echo deleted`,
    );
    if (isSince(writer.name, "645cba7c"))
      await fixture.show(
        `${WITH_SNAPSHOT}; ls backups/*/retention-*`,
        "quordutl backup list backups | grep -i retention",
      );
  },
});

/** Two unrelated servers with one cluster id share a destination. Neither may harm the other. */
export const BACKUP_OWNERS: Part = storedPart({
  name: "backup-owners",
  since: "7d46c9a0",
  accepted: [],
  async write(fixture) {
    for (const name of ["first", "second"]) {
      const member = await fixture.serve(`quord --data-dir ${name}`);
      await fixture.run(`quordctl put k ${name}`, WITH_SNAPSHOT);
      await fixture.run(`find backups/*/*/ -type f > after-${name}`);
      await member.stop();
    }
  },
  async read(fixture) {
    await fixture.show(
      "quordutl backup list backups -w json",
      "{ ! quordutl backup restore backups --data-dir new; } 2>&1 | grep -oe --timeline | uniq",
    );
    await fixture.serve("quord --data-dir second");
    await fixture.run("quordctl put k 2", `${WITH_SNAPSHOT} --retention 1ms --shorten-retention`);
    await fixture.show("ls $(< after-first) backups/*/owner-*");
  },
});
