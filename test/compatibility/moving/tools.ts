/** The real programs of the move, which are fetched into the interop cache at the first run. */
import { join } from "node:path";
import { skip } from "../../lib/cluster/command.ts";
import { ROOT } from "../../lib/binaries.ts";
import { condaProgram } from "../../lib/conda.ts";
import { debianEtcd, debianPrograms } from "../../lib/debian-etcd.ts";

const KUBERNETES = "kubernetes-server=1.34.3";

/** A PATH that finds quord, Debian's etcd and cfssl. */
export const PATH = [
  join(ROOT, "bin"),
  debianEtcd("trixie"),
  debianPrograms("trixie", ["golang-cfssl"]),
  process.env["PATH"],
].join(":");

export const KUBE_APISERVER =
  process.env["KUBE_APISERVER"] ??
  condaProgram({ spec: KUBERNETES, folder: "kubernetes", program: "kube-apiserver" }) ??
  skip("needs micromamba, or KUBE_APISERVER=PATH");
