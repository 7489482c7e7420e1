import {
  argBytes,
  bytesAsText,
  EXIT,
  Exit,
  intFlag,
  userEnvironment,
} from "../../../common/command-line/index.ts";
import type { Client } from "../../../client/core/index.ts";
import type { Mutex, Session } from "../../../client/recipes/index.ts";
import { runChild } from "../child.ts";
import type { Ctl } from "../ctl.ts";
import { badArgs, callOrExit, define, orExit } from "../define.ts";
import { aborted, interrupts } from "../interrupts.ts";
import { showRange } from "../printers/range.ts";

/** The TTL of a session if the given one is not positive. */
const TTL_SECONDS = 60;
const REVOKE_MS = 5000;

export const lock = define({
  use: "lock <lockname> [exec-command arg1 arg2 ...]",
  long: `
Waits until the lock is free, takes it, prints its key, and holds it until
Ctrl-C.

With a command after the name, the lock is held while that command runs. Write
-- before a command that has flags.`,
  example: `
quordctl lock backup
quordctl lock backup -- sh -c 'echo "holding $ETCD_LOCK_KEY"'`,
  flags: {
    ttl: intFlag("seconds until the lock is free when its holder is cut off", 10),
  },
  run: async ({ args, context: ctl }, flags) => {
    if (args.length === 0) {
      badArgs("lock takes a lock name argument and an optional command to execute");
    }
    const client = await ctl.connect();
    const { Mutex, Session } = await import("../../../client/recipes/index.ts");
    const session = await orExit(() => Session.open(client, ttlOf(ctl, flags.ttl)));
    const signal = interrupts();
    const mutex = new Mutex(session, argBytes(args[0]!));
    const locking = lockOrExit(session, mutex, signal);
    ctl.narrator?.noteWait(locking, "Waiting until the lock is free. Ctrl-C gives up.");
    const revision = await locking;
    const command = args.slice(1);
    if (command.length > 0) return runLocked(session, mutex, revision, command);
    await holdUntil(ctl, client, session, mutex, signal);
  },
});

/**
 * Waits for the lock, and returns the revision at which it was acquired. After a failure or an
 * interrupt, it leaves the queue of waiters and throws `Exit`.
 */
export async function lockOrExit(
  session: Session,
  mutex: Mutex,
  signal: AbortSignal,
): Promise<number> {
  try {
    return await orRevoke(session, () => mutex.lock(signal));
  } catch (error) {
    await mutex.unlock().catch(() => {});
    throw error;
  }
}

/**
 * Runs a step of a lock or an election. If the cluster refuses it, this revokes the lease,
 * which a script that tries again would otherwise leave behind each time. Throws `Exit`.
 */
export async function orRevoke<T>(session: Session, work: () => Promise<T>): Promise<T> {
  return orExit(() =>
    work().catch(async (error: unknown) => {
      await revokeIfRefused(session, error);
      throw error;
    }),
  );
}

export async function revokeIfRefused(session: Session, error: unknown): Promise<void> {
  const { Deadline, StatusError } = await import("../../../client/core/index.ts");
  if (!(error instanceof StatusError) || error.isOutage || !session.isAlive) return;
  // If this fails too, the lease expires by itself.
  await session.revoke({ deadline: Deadline.in(REVOKE_MS) }).catch(() => {});
}

function ttlOf(ctl: Ctl, ttl: number): number {
  if (ttl > 0) return ttl;
  ctl.log({
    level: "warn",
    logger: "etcd-client",
    caller: "concurrency/session.go:133",
    msg: "WithTTL(): TTL should be > 0, preserving current TTL",
    fields: { "current-session-ttl": TTL_SECONDS },
    advice: [`--ttl must be above 0, so the lock uses ${TTL_SECONDS} seconds.`],
  });
  return TTL_SECONDS;
}

/**
 * Runs the user's command, and then releases the lock. If the command fails, throws `Exit` with the
 * command's status.
 */
async function runLocked(
  session: Session,
  mutex: Mutex,
  revision: number,
  command: readonly string[],
): Promise<void> {
  const own = {
    ETCD_LOCK_KEY: bytesAsText(Buffer.from(mutex.key)),
    ETCD_LOCK_REV: String(revision),
  };
  const failure = await runChild(command, { ...own, ...userEnvironment(process.env) });
  try {
    await orRevoke(session, () => mutex.unlock());
  } catch (error) {
    if (failure === undefined) throw error;
  }
  if (failure !== undefined) throw new Exit(failure.status, failure.why);
}

async function holdUntil(
  ctl: Ctl,
  client: Client,
  session: Session,
  mutex: Mutex,
  signal: AbortSignal,
): Promise<void> {
  const { kv } = await import("../../../client/core/index.ts");
  const answer = await callOrExit(client, kv.range, { key: mutex.key });
  if (answer.kvs.length === 0) throw new Exit(EXIT.error, "lock lost on init");
  showRange(ctl, answer);
  await Promise.race([aborted(signal), session.done]);
  if (!signal.aborted) throw new Exit(EXIT.error, "session expired");
  await orRevoke(session, () => mutex.unlock());
}
