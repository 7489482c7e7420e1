/** The parts of damage.md that are the same with and without a members file. */
import assert from "node:assert/strict";
import { eventually } from "../../../lib/until.ts";
import { type Machine, MEMBERS, withOfferedRevision } from "../site.ts";
import { DISPUTE, DIVERGED, FILES, inProse, LAST } from "./pages.ts";
import { atFirst, check, follow, followOnEach, on, onEach, put, set, unset } from "./shells.ts";
import { corrupt, putMark } from "./troubles.ts";

/** Types steps 2 to 4 of "Diverged history". The takeover and the server both get `flags`. */
export async function exportFromCopy(member: Machine, flags: string = ""): Promise<void> {
  const command = DIVERGED.takeOver.command.replace("--force", `--force ${flags}`);
  await follow(member, { ...DIVERGED.takeOver, command });
  const pid = await on(member, `${DIVERGED.start.command} ${flags} > copy.log 2>&1 & echo $!`);
  await eventually(() => follow(member, DIVERGED.export));
  await on(member, `kill ${pid}; timeout 60 sh -c 'while kill -0 ${pid}; do sleep 0.1; done'`);
  // A later step makes another copy under the same names.
  await on(member, "rm -r /var/lib/quord/copy copy-certs");
}

/** Types "If the takeover refuses the copy" on m3, and imports the keys of the copy. */
export async function recoverFromRefusedCopy(): Promise<void> {
  const record = inProse("/var/lib/quord/copy/member/wal/damaged");
  assert.match(await on("m3", `cat ${record}`), /"part":"state"/);
  await assert.rejects(on("m3", DIVERGED.takeOver.command), /is damaged/);
  await on("m3", `rm ${record}`);
  await exportFromCopy("m3");
  await follow("m1", DIVERGED.import);
}

/** Types the steps for a dispute, until m1 is the leader. */
export async function chooseFirst(): Promise<void> {
  // The exit status 2 of doctor stands for a critical finding.
  await check({ ...DISPUTE.doctor, command: `${DISPUTE.doctor.command}; [ $? = 2 ]` });
  for (const step of [DISPUTE.save, DISPUTE.compare, DISPUTE.lead]) await follow("m1", step);
}

/** Stops all members, damages the database file of m3, and starts m3 on that file. */
export async function startOnDamagedFile(): Promise<void> {
  await putMark();
  await onEach(MEMBERS, "systemctl stop quord");
  await on("m3", `${corrupt("snap/db")}; systemctl start --no-block quord`);
  const printed = await eventually(() => on("m3", LAST.code.command));
  await follow("m3", LAST.code);
  await follow("m3", LAST.copy);
  const command = LAST.accept.command.replace(/^CODE=\w+/, `CODE=${printed.split("=")[1]}`);
  await follow("m3", { ...LAST.accept, command });
  await follow("m3", LAST.unset);
}

/** Damages a write that is only in the WAL of m3, and restores all members from m3's files. */
export async function restoreDamagedFiles(): Promise<void> {
  await on("m3", `${set("BACKEND_BATCH_INTERVAL=1h")}; systemctl restart quord`);
  await put("/app/colour green");
  await putMark();
  await put("/app/colour lost");
  await atFirst("ETCDCTL_ENDPOINTS=m3.example:2379 quordctl get /app/colour");
  await on("m3", "systemctl kill -s KILL quord; systemctl stop quord");
  await on("m3", `${unset("BATCH_INTERVAL")}; ${corrupt("wal/*.wal")}`);
  await follow("m3", FILES.copy);
  await followOnEach(MEMBERS, FILES.stop);
  await followOnEach(MEMBERS, await withOfferedRevision(atFirst, FILES.restore));
  await followOnEach(MEMBERS, FILES.start);
  await check(FILES.check);
}
