import { hostname } from "node:os";
import { FollowedFiles, type ReadFile } from "../../../common/files/index.ts";
import { readResolvConf, type ResolvConf } from "./resolv-conf.ts";

/** The files in `/etc` that configure name resolution. A file that is missing counts as empty. */
export interface Machine {
  readonly name: string;
  /** The text of `/etc/hosts`, in lower case. */
  readonly hosts: string;
  readonly nsswitch: string;
  readonly resolvConf: ResolvConf;
}

const PATHS = ["/etc/hosts", "/etc/nsswitch.conf", "/etc/resolv.conf"];

const first = Promise.withResolvers<void>();
let machine: Machine | undefined;

const files = new FollowedFiles(PATHS, {
  read(contents) {
    const [hosts, nsswitch, resolvConf] = PATHS.map((path) => textOf(path, contents));
    const areRead = ![hosts, nsswitch, resolvConf].includes(undefined);
    // After a transient error, such as EMFILE, keep the contents that were read before.
    if (machine !== undefined && !areRead) return;
    const name = hostname();
    machine = {
      name,
      hosts: hosts?.toLowerCase() ?? "",
      // If a file could not be read, look-ups are left to the C library. It may be able to read
      // what this process cannot, as under Node's `--permission`.
      nsswitch: areRead ? nsswitch! : "hosts: system",
      resolvConf: readResolvConf(resolvConf ?? "", name, process.env),
    };
    first.resolve();
  },
});

/**
 * The current contents of the files, or the last known ones if they cannot be read in time. The
 * first call waits until they have been read once.
 */
export async function thisMachine(): Promise<Machine> {
  await files.refresh();
  await first.promise;
  return machine!;
}

function textOf(path: string, contents: ReadFile): string | undefined {
  try {
    return contents(path).toString("latin1");
  } catch (error) {
    return /^(ENOENT|EACCES)$/.test((error as NodeJS.ErrnoException).code ?? "") ? "" : undefined;
  }
}
