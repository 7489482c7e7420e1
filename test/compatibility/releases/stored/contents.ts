/** Everything that a cluster can hold, and the commands that print it. */
import type { Fixture } from "../fixture.ts";
import { type Build, type ByRelease, inputsFor, isSince } from "../releases.ts";

const WRITES: ByRelease<string> = {
  a6b5825: [
    "ctl put k/a compacted; ctl put k/a old; ctl put k/a new; ctl compaction 3 --physical",
    "printf '\\0\\377' | ctl put k/bytes",
    "seq 100000 | ctl put large",
    "(echo; seq -f 'put many/%0100g value' 100; echo; echo) | ctl txn",
    "ctl put k/deleted 1; ctl del k/deleted",
    `curl -fsS localhost:2379/v3/lease/grant -d '{"ID": 7, "TTL": 86400}'`,
    "ctl put k/leased 1 --lease 7",
  ],
  "349ef9c": [
    "ctl role add app; ctl role grant-permission app readwrite k/ --prefix",
    "ctl user add web:wörd; ctl user grant-role web app",
    "ctl user add root:secret; ctl auth enable",
    "quordctl --user web:wörd put k/by-web 1",
  ],
  "41e0e260": [
    "ctl rollback k/deleted --to 8 --yes",
    `curl -fsS -u root:secret -X PUT 'localhost:2379/v1/services/api/127.0.0.7:80?ttl=86400' -d '{"tags": ["v2"], "metadata": {"zone": "a"}}'`,
    `curl -fsS -u root:secret -X PUT localhost:2379/v1/services/api/127.0.0.8:80 -d '{"health": "failing", "reason": "no disk"}'`,
    "ctl service drain api 127.0.0.7:80 --reason repair",
  ],
  "645cba7c": [
    "echo '{prefix: team/, maxKeys: 1, schema: {additionalProperties: {type: integer}}, audit: writes}' | ctl policy set team -",
    "ctl put team/a 1",
  ],
  e2c763be: [
    "echo '{prefix: files/, parse: true, schema: {required: [port]}}' | ctl policy set files -",
    "ctl put files/a.yaml 'port: 80 # web'",
  ],
};

const READS: ByRelease<string> = {
  a6b5825: [
    "ctl get k/ --prefix -w fields | grep -v RaftTerm",
    "ctl get '' --prefix | sha256sum",
    "ctl get k/ --prefix --rev 3",
    "ctl get k/a --rev 2 || echo refused",
    "ctl endpoint hashkv",
    "ctl lease timetolive 7 --keys | sed 's/remaining([0-9]*s)//'",
    "ctl member list",
  ],
  "349ef9c": [
    "ctl auth status; ctl user get web --detail",
    "quordctl --user web:wörd get k/by-web",
    "quordctl --user web:wörd get large || echo refused",
  ],
  "41e0e260": [
    "curl -fsS -u root:secret 'localhost:2379/v1/history?prefix=k/&previous=true'",
    "curl -fsS -u root:secret 'localhost:2379/v1/services/api?health=any'",
  ],
  "645cba7c": [
    "ctl policy get team",
    "ctl put team/a word || echo refused",
    "ctl put team/b 2 || echo refused",
    "ctl usage -w json",
  ],
  e2c763be: [
    "ctl policy get files",
    "ctl put files/a.yaml 'port: [80' || echo refused",
    "ctl put files/a.yaml 'host: web' || echo refused",
    "ctl put files/a.yaml 'port: 81' --prev-kv",
  ],
};

/** Fills the member on the default port. */
export async function writeContents(fixture: Fixture): Promise<void> {
  for (const line of linesFor(fixture.build, WRITES)) await fixture.run(line);
}

/** Records what `writeContents` of the build `writer` has stored, and that a write can follow. */
export function showContents(fixture: Fixture, writer: Build): Promise<void> {
  const write = linesFor(writer, { a6b5825: ["ctl put k/a newer --prev-kv"] });
  return fixture.show(...linesFor(writer, READS), ...write);
}

/** The command with all rights to what `writer` has stored. */
export function rootCtl(writer: Build): string {
  return isSince(writer.name, "349ef9c") ? "quordctl --user root:secret" : "quordctl";
}

function linesFor(writer: Build, lines: ByRelease<string>): string[] {
  return inputsFor(writer, lines).map((line) => line.replaceAll(/\bctl\b/g, rootCtl(writer)));
}
