/** The commands for a backup that docs/guides/kubernetes.md runs in a member's pod. */
import assert from "node:assert/strict";
import { reach } from "../pods/checks.ts";
import { NAME, type Release } from "../pods/release.ts";
import { awaitBackup, DESTINATION, PREFIX } from "./install.ts";

export async function runInPod(release: Release): Promise<string> {
  const shell = (line: string): Promise<string> =>
    reach(release, () => release.pod(0).exec("sh", "-c", line));
  const key = `${PREFIX}greeting`;
  const { header } = JSON.parse(await shell(`quordctl put ${key} right -w json`));
  await shell(`quordctl put ${key} wrong`);
  await awaitBackup(release, header.revision);
  await shell(`quordutl backup verify ${DESTINATION}`);
  await shell(
    `quordctl rollback ${key} --to ${header.revision} --from-backup ${DESTINATION} --yes`,
  );
  assert.equal(
    await shell(`quordctl get ${key} --endpoints https://${NAME}:2379`),
    `${key}\nright\n`,
  );
  return "in a member's pod, the backup is verified and rolled back from";
}
