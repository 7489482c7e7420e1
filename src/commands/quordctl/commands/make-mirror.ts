import { concatBytes } from "../../../common/base/index.ts";
import {
  argBytes,
  boolFlag,
  EXIT,
  Exit,
  type FlagValues,
  intFlag,
  stringFlag,
  uintFlag,
} from "../../../common/command-line/index.ts";
import { every } from "../../../common/timers/index.ts";
import type { Access, Ctl } from "../ctl.ts";
import { badArgs, define, orExit } from "../define.ts";
import type { Mirror } from "./make-mirror-sync.ts";

const TOTAL_EVERY_MS = 30_000;

const flags = {
  prefix: stringFlag("copy only keys that begin with this"),
  rev: intFlag("copy the changes from this revision on; 0 begins with all keys"),
  "max-txn-ops": uintFlag("copy at most this many changes in one transaction", 128),
  "dest-prefix": stringFlag("let the copies begin with this, in place of --prefix"),
  "no-dest-prefix": boolFlag("cut --prefix from the names of the copies"),
  "dest-certs": stringFlag("like --certs, for the destination"),
  "dest-cert": stringFlag("like --cert, for the destination"),
  "dest-key": stringFlag("like --key, for the destination"),
  "dest-cacert": stringFlag("like --cacert, for the destination"),
  "dest-insecure-transport": boolFlag("like --insecure-transport, for the destination", true),
  "dest-user": stringFlag("like --user, for the destination"),
  "dest-password": stringFlag("like --password, for the destination"),
} as const;

type MirrorFlags = FlagValues<typeof flags>;

export const makeMirror = define({
  use: "make-mirror [options] <destination>",
  long: `
Copies all keys to the server at <destination>, then each change, until Ctrl-C.
Every 30 seconds it prints how many keys it has copied so far.
While the source has no leader, it waits.`,
  example: `
quordctl make-mirror 127.0.0.1:2379 --prefix=config/ --dest-prefix=copy/`,
  flags,
  run: async ({ args, context: ctl }, values) => {
    if (args.length !== 1) badArgs("make-mirror takes one destination argument");
    const to = await ctl.connect(args, { access: destinationAccess(values) });
    const from = await ctl.connect(undefined, { waitsForLeader: true });
    if (values["no-dest-prefix"] && values["dest-prefix"] !== "") {
      badArgs("`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one");
    }
    const { Mirror } = await import("./make-mirror-sync.ts");
    const prefix = argBytes(values.prefix);
    const mirror = new Mirror({
      from,
      to,
      prefix,
      rename: renamer(prefix, argBytes(destinationPrefix(values))),
      opsMax: values["max-txn-ops"],
    });
    await run(ctl, mirror, Math.max(0, values.rev - 1));
  },
});

function destinationAccess(values: MirrorFlags): Access {
  return {
    user: values["dest-user"],
    password: values["dest-password"],
    prompt: "Destination Password: ",
    certs: values["dest-certs"],
    cert: values["dest-cert"],
    key: values["dest-key"],
    cacert: values["dest-cacert"],
    isPlain: values["dest-insecure-transport"],
  };
}

/**
 * The prefix of the copies: `--dest-prefix`, or none with `--no-dest-prefix`. Without these flags
 * the copies keep `--prefix`.
 */
function destinationPrefix(values: MirrorFlags): string {
  const { prefix, "dest-prefix": other, "no-dest-prefix": none } = values;
  return other === "" && !none ? prefix : other;
}

function renamer(from: Uint8Array, to: Uint8Array): (key: Uint8Array) => Uint8Array {
  return (key) => concatBytes([to, key.subarray(from.length)]);
}

/**
 * Copies all keys if `revision` is 0, and then follows the changes. Throws `Exit` when a call fails
 * or the watch ends. Every 30 s it prints a running total of the copied keys, puts and deletions.
 */
async function run(ctl: Ctl, mirror: Mirror, revision: number): Promise<void> {
  const reporting = every(TOTAL_EVERY_MS, () => ctl.out(`${mirror.total}\n`));
  try {
    const reason = await orExit(async () => {
      return mirror.follow(revision === 0 ? await mirror.copy() : revision);
    });
    throw new Exit(EXIT.error, reason);
  } finally {
    reporting.stop();
  }
}
