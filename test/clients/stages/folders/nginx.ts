/**
 * Debian's nginx, with a copy of the package's `/etc/nginx`. The agent and nginx have that copy
 * mounted at `/etc/nginx`, so that its absolute paths and links work as on a real machine.
 */
import assert from "node:assert/strict";
import { mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Daemon } from "../../../lib/daemon.ts";
import { must } from "../../../lib/machine.ts";
import { needProgram } from "../../../lib/system-programs.ts";
import { assertTree, deployedOver, readCheckout, readTree } from "../../../lib/clients/trees.ts";
import { eventually } from "../../../lib/until.ts";
import { PROBES } from "../programs.ts";
import { assertUndone } from "../scenarios.ts";
import { type Host, MACHINE, withMounts } from "./host.ts";

const ETC = "/etc/nginx";
const DEFAULT_SITE = "sites-available/default";

export async function deployOverPackage(host: Host): Promise<void> {
  const { repository, port } = host;
  const program = needProgram("nginx");
  const { folder, mounts } = installPackage(host);
  const installed = readTree(folder);
  assert.equal(installed.get("sites-enabled/default"), `link to ${ETC}/${DEFAULT_SITE}`);
  copyForGit({ from: folder, to: repository.folder });
  await using stack = new AsyncDisposableStack();
  const [shell, ...args] = [...mounts, program, "-g", "daemon off;"];
  const nginx = stack.adopt(new Daemon(shell, args), (it) => it.stop());
  await nginx.until(async () => (await host.get("/"))?.ok);
  const settings = {
    check: [...withMounts(`mount --bind "$1" ${ETC}; shift`), host.placeholder, program, "-t"],
    reload: [program, "-s", "reload"],
    healthy: { http: `127.0.0.1:${port}/`, within: "15s", ...PROBES },
  };
  await host.startAgent(ETC, settings, mounts);
  const assertServes = (text: string): Promise<void> =>
    eventually(async () => assert.equal(await (await host.get("/"))?.text(), text));
  const commitSite = (directive: string): void =>
    repository.commit({ [DEFAULT_SITE]: `server { listen 127.0.0.1:${port}; ${directive}; }\n` });

  commitSite("retrun 200");
  await assertUndone(host.deploy(), MACHINE, /^check/);
  assertTree(folder, installed);

  commitSite("return 500");
  await assertUndone(host.deploy("--hold=1h"), MACHINE, /health/);
  assertTree(folder, installed);

  commitSite("return 200 staged");
  await host.stage();
  await assertServes("staged");
  await host.abort();
  assertTree(folder, installed);
  await assertServes("installed");

  // A second site is enabled by a link, and later disabled.
  const link = join(repository.folder, "sites-enabled/other");
  repository.commit({
    "sites-available/other": `server { listen 127.0.0.1:${port}; server_name other; }\n`,
  });
  symlinkSync("../sites-available/other", link);
  for (const text of ["enabled", "disabled"]) {
    if (text === "disabled") rmSync(link);
    commitSite(`return 200 ${text}`);
    await host.deploy().endsAs("deployed");
    assertTree(folder, deployedOver(installed, readCheckout(repository.checkout())));
    await assertServes(text);
  }
}

/** A user puts the tree into Git with a relative link to the site, and without those to modules. */
function copyForGit({ from, to }: { readonly from: string; readonly to: string }): void {
  must(`cp -a ${from}/. ${to}`);
  for (const path of ["modules-enabled", "sites-enabled/default"])
    rmSync(join(to, path), { recursive: true });
  symlinkSync(`../${DEFAULT_SITE}`, join(to, "sites-enabled/default"));
}

/** Copies the package's files, and changes only the port. `mounts` is a prefix for a command. */
function installPackage({ dir, port }: Host): { folder: string; mounts: string[] } {
  const folder = join(dir, "etc");
  must(`cp -a ${ETC} ${folder}`);
  const site = readFileSync(join(folder, DEFAULT_SITE), "utf8")
    .replace("listen 80 ", `listen 127.0.0.1:${port} `)
    .replace(/^\s*listen \[::\].*$/m, "");
  writeFileSync(join(folder, DEFAULT_SITE), site);
  const own = {
    etc: ETC,
    run: "/run",
    log: "/var/log/nginx",
    lib: "/var/lib/nginx",
    www: "/var/www/html",
  };
  for (const name of Object.keys(own)) mkdirSync(join(dir, name), { recursive: true });
  writeFileSync(join(dir, "www/index.html"), "installed");
  const lines = Object.entries(own).map(
    ([name, path]) => `mount --bind ${join(dir, name)} ${path}`,
  );
  return { folder, mounts: withMounts(...lines) };
}
