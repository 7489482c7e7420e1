/** What a member stores about its data: who holds each lease, and how old revisions are. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Fixture } from "../fixture.ts";
import type { Part } from "../part.ts";
import { storedPart } from "./stored-part.ts";

const ROOT_CTL = "quordctl --user root:secret";
const grantFrom = (host: string): string =>
  `curl -fsS --interface ${host} 127.0.0.1:2379/v3/lease/grant -d '{"TTL": 86400}'`;

/** The holders are hosts and users. Some are rows of the database, and others only in the log. */
export const LEASE_HOLDERS: Part = storedPart({
  name: "lease-holders",
  since: "7d46c9a0",
  accepted: [
    {
      until: "7d46c9a0",
      name: /^leases of host 127\.0\.0\.4$/,
      after: /^\(missing\)$/,
      reason: "Hosts have no shares, so field 1002 of a log entry is skipped. The lease stays.",
    },
  ],
  async write(fixture) {
    const first = await fixture.serve("quord --bcrypt-cost 4");
    await fixture.run(
      ...["127.0.0.2", "127.0.0.2", "127.0.0.3"].map(grantFrom),
      "for name in root shop web; do quordctl user add $name:secret; done; quordctl auth enable",
      "quordctl --user shop:secret lease grant 86400",
      `${ROOT_CTL} auth disable`,
    );
    await first.stop();
    // The database of this moment comes back below, as if no later commit had reached the disk.
    await fixture.run("cp default.etcd/member/snap/db db");
    const second = await fixture.serve();
    await fixture.run(
      grantFrom("127.0.0.4"),
      "quordctl auth enable; quordctl --user web:secret lease grant 86400",
    );
    await second.stop("SIGKILL");
    await fixture.run("mv db default.etcd/member/snap/db");
  },
  async read(fixture) {
    await fixture.serve();
    await fixture.show(`${ROOT_CTL} lease list | sort | tee leases`);
    for (const { holder, amount } of await leaseHoldings(fixture))
      fixture.results.add(`leases of ${holder}`, String(amount));
    await fixture.show(`grep -v found leases | xargs -n 1 ${ROOT_CTL} lease revoke`);
    fixture.results.add("holders after the revokes", JSON.stringify(await leaseHoldings(fixture)));
  },
});

interface Holding {
  readonly resource: string;
  readonly holder: string;
  readonly amount: number;
}

async function leaseHoldings(fixture: Fixture): Promise<Holding[]> {
  const { holders }: { holders: Holding[] } = JSON.parse(
    await fixture.run(`${ROOT_CTL} usage --holders -w json`),
  );
  return holders.filter(({ resource }) => resource === "leases");
}

/**
 * The release lets revision 3 grow older than the reader's retention, and then writes revision 4.
 * Only the stored ages tell the two apart: without them, the first compaction is to revision 4.
 */
export const AGES: Part = storedPart({
  name: "ages",
  since: "7d46c9a0",
  accepted: [],
  async write(fixture) {
    const first = await fixture.serve();
    await fixture.run("quordctl put k 2; quordctl put k 3");
    await first.stop();
    // The member marks the revision at its start, and stores the mark's age every 12 s.
    const second = await fixture.serve("quord --auto-compaction-retention 2m");
    await sleep(12_000);
    await fixture.run("quordctl put k 4");
    await second.stop();
  },
  async read(fixture) {
    const compaction = `grep -m 1 'starting auto periodic compaction' log`;
    await fixture.start("quord --auto-compaction-retention 11s 2> log", compaction);
    await fixture.show(`${compaction} | grep -o '"revision":3'`);
  },
});
