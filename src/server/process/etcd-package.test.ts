import assert from "node:assert/strict";
import { mkdirSync, realpathSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { freshDir } from "../../../test/lib/processes.ts";
import { purgeWarning } from "./etcd-package.ts";

function installEtcd(): { root: string; folder: string; script: string } {
  const root = realpathSync(freshDir());
  const folder = join(root, "etcd");
  const script = join(root, "postrm");
  mkdirSync(join(folder, "default"), { recursive: true });
  writeFileSync(script, `rm -rf ${folder}\n`);
  return { root, folder, script };
}

test("data or a log that a purge of etcd's package would take away is named", async () => {
  const etcd = installEtcd();
  const { root, folder } = etcd;
  symlinkSync(`${folder}/default`, `${root}/inward`);
  symlinkSync(root, `${folder}/outward`);
  for (const name of ["etcd", "etcd/default", "etcd/new", "inward", "etcd/outward"]) {
    const path = join(root, name);
    const named = new RegExp(`would lose .*/${name}:`);
    assert.match(String(await purgeWarning({ dataDir: path, walDir: "" }, etcd)), named);
    assert.match(String(await purgeWarning({ dataDir: root, walDir: path }, etcd)), named);
  }
});

test("there is no warning for another folder, or without a package that deletes", async () => {
  const etcd = installEtcd();
  assert.equal(await purgeWarning({ dataDir: `${etcd.folder}-new`, walDir: "" }, etcd), undefined);
  const inside = { dataDir: etcd.folder, walDir: "" };
  writeFileSync(etcd.script, `echo ${etcd.folder} is kept\n`);
  assert.equal(await purgeWarning(inside, etcd), undefined);
  rmSync(etcd.script);
  assert.equal(await purgeWarning(inside, etcd), undefined);
});
