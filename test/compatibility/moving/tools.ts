/** The real programs of the move, which are fetched into the interop cache at the first run. */
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { skip } from "../../lib/cluster/command.ts";
import { interopBin, ROOT } from "../../lib/binaries.ts";
import { debianEtcd, debianPrograms } from "../../lib/debian-etcd.ts";

const KUBERNETES = "kubernetes-server=1.34.3";

/** Finds quord, Debian's etcd and cfssl. */
export const PATH = [
  join(ROOT, "bin"),
  debianEtcd("trixie"),
  debianPrograms("trixie", ["golang-cfssl"]),
  process.env["PATH"],
].join(":");

export const KUBE_APISERVER = process.env["KUBE_APISERVER"] ?? installApiServer();

function installApiServer(): string {
  const prefix = join(interopBin(), "..", "kubernetes");
  const program = join(prefix, "bin", "kube-apiserver");
  if (existsSync(program)) return program;
  spawnSync("micromamba", ["create", "-qy", "-p", prefix, "-c", "conda-forge", KUBERNETES], {
    stdio: "inherit",
  });
  return existsSync(program) ? program : skip("needs micromamba, or KUBE_APISERVER=PATH");
}
