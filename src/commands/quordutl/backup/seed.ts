import { randomUUID } from "node:crypto";
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import {
  boolFlag,
  EXIT,
  Exit,
  inputFlag,
  offering,
  stringFlag,
} from "../../../common/command-line/index.ts";
import {
  type ObjectStore,
  openStore,
  StoreError,
  type StoreOptions,
} from "../../../storage/object-store/index.ts";
import { foundCluster } from "../../../server/restore/index.ts";
import { defineSub, isGiven } from "../define.ts";
import { restoreSnapshot } from "../restore.ts";
import { fillTargets, withdrawRestore } from "../staging.ts";
import { Refusal } from "../targets.ts";
import { MOMENT_FLAGS, momentQueryOf } from "./moment.ts";
import { restoreBackup } from "./restore.ts";
import { reasonOf, SOURCE_FLAGS, withSource } from "./source.ts";

export const seed = defineSub({
  use: "seed <source> --name {name} --members-file {file} --data-dir {dir} [options]",
  short: "Restore a cluster with a members file, unless a member has data",
  long: `
Run this before each start of each member, as the Helm chart does. The member
with the last name waits until all others say that they are empty, and restores.
They join it when it starts. In all other cases the command changes nothing.`,
  example: `
echo m1=http://127.0.0.1:2380 > members
quordutl backup seed backups --name m1 --members-file members --data-dir m1`,
  flags: {
    ...SOURCE_FLAGS,
    ...MOMENT_FLAGS,
    snapshot: boolFlag('the source is a file of "snapshot save": a path, or s3://bucket/file'),
    name: stringFlag("the name of this member"),
    "members-file": inputFlag("the file with all members", "put all members into one file"),
    "data-dir": offering("directories", inputFlag("the member's data directory")),
    certs: offering("directories", inputFlag("the folder with the member's certificate")),
    "backup-destination": inputFlag("restore nothing if the new cluster has a backup here"),
  },
  run: async (invocation, flags) => {
    const { args, argv, context: utl } = invocation;
    if (args.length !== 1 || !flags.name || !flags["members-file"] || !flags["data-dir"]) {
      const needs = "one source, --name, --members-file and --data-dir";
      throw new Exit(EXIT.badArgs, `backup seed needs ${needs}`);
    }
    if (flags.snapshot && isGiven(argv, "at"))
      throw new Exit(EXIT.badArgs, "--snapshot allows no --at: a snapshot has only one state");
    utl.requireFormat("simple");
    const dataDir = flags["data-dir"];
    const { awaitSeedDecision } = await import("./seed-check.ts");
    const line = await awaitSeedDecision(utl, flags);
    if (typeof line === "string") {
      // An earlier attempt may have failed before the cluster got its data in another way.
      await withdrawRestore(dataDir);
      return utl.out(`Nothing is restored: ${line}\n`);
    }
    const founding = await foundCluster(utl, {
      name: line.name,
      initialCluster: `${line.name}=${line.url}`,
      advertisedPeerUrls: [line.url],
      // Each restore gets a cluster id of its own, so that the data of an earlier one is noticed.
      token: randomUUID(),
    });
    const query = momentQueryOf(flags);
    const walDir = join(dataDir, "member", "wal");
    const restored = await fillTargets({ dataDir, walDir }, async (staged) => {
      // `member` has no data. Releases up to 1.0.0 staged their files in the second folder.
      for (const name of ["member", ".member.restoring"])
        await rm(join(dataDir, name), { recursive: true, force: true });
      if (!flags.snapshot) {
        const request = { ...query, ...staged, bump: undefined, fixedRevision: 0, founding };
        return (await withSource(invocation, flags, (from) => restoreBackup(from, request))).text;
      }
      const download = join(staged.dataDir, "snapshot.db");
      const snapshotPath = await localFile(args[0]!, download, { flags, env: utl.env });
      const checks = { needsDigest: true, checksDigest: true, acceptsDamage: false };
      const options = { ...staged, ...checks, snapshotPath, oldWalDir: "" };
      await restoreSnapshot(utl, { ...options, bump: "default" }, founding);
      await rm(download, { force: true });
      await staged.publish();
      return args[0]!;
    });
    utl.out(`Restored ${restored}, as the cluster ${founding.clusterId.toString(16)}\n`);
  },
});

/** The path of a snapshot. One in S3 is first downloaded to `download`. Throws `Exit`. */
async function localFile(source: string, download: string, options: StoreOptions): Promise<string> {
  if (!/^s3:\/\//i.test(source)) return source;
  const slash = source.lastIndexOf("/");
  let store: ObjectStore | undefined;
  try {
    store = openStore(source.slice(0, slash), options);
    await writeFile(download, store.get(source.slice(slash + 1)), { mode: 0o600 });
  } catch (error) {
    const isMissing =
      error instanceof StoreError && (error.problem === "missing" || error.isNoSuchPlace);
    // Opening a store only reads its settings.
    const isRefused = store === undefined || isMissing;
    throw isRefused ? new Refusal(reasonOf(error)) : new Exit(EXIT.error, reasonOf(error));
  }
  return download;
}
