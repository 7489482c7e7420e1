/** The real programs of the move, which are fetched into the interop cache at the first run. */
import { join } from "node:path";
import { ROOT } from "../../lib/binaries.ts";
import { needKubeApiServer } from "../../lib/conda.ts";
import { debianEtcd, debianPrograms } from "../../lib/debian-etcd.ts";

/** A PATH that finds quord, Debian's etcd and cfssl. */
export const PATH = [
  join(ROOT, "bin"),
  debianEtcd("trixie"),
  debianPrograms("trixie", ["golang-cfssl"]),
  process.env["PATH"],
].join(":");

export const KUBE_APISERVER = needKubeApiServer();
