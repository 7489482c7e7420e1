/** Finds out as whom `quordctl apply` calls the cluster. */
import { EXIT, Exit } from "../../../common/command-line/index.ts";
import { parseCertificate, pemBlocks } from "../../../wire/x509/index.ts";
import { type Client, Deadline, StatusError } from "../../../client/core/index.ts";
import { sourceOf } from "../../../client/history/index.ts";
import type { Caller } from "../../../client/policies/index.ts";
import type { Connection, Ctl } from "../ctl.ts";
import { type Declaration, RESCUE_USER, ROOT } from "./declaration.ts";
import { RESCUE, rescuePassword } from "./enabling.ts";
import type { KnownOperator, Operator } from "./plan.ts";
import { readStored, type Stored } from "./stored.ts";

export interface Session {
  readonly client: Client;
  /** Gives each call `--command-timeout`. */
  readonly caller: Caller;
  readonly operator: Operator;
}

/**
 * Reads the cluster, and runs `work`. If the credentials of the flags are refused, it signs in with
 * the file's password of that user, or of root. So a command line still works after it has
 * turned authentication on, or has changed its own password. Rejects with `Exit` or `StatusError`.
 */
export async function withSession(
  ctl: Ctl,
  file: Declaration,
  { isDryRun }: { readonly isDryRun: boolean },
  work: (session: Session, stored: Stored) => Promise<void>,
): Promise<void> {
  const sessionOf = (client: Client, operator: Operator): Session => {
    const caller = sourceOf(client, () => ({
      deadline: Deadline.in(ctl.flags["command-timeout"]),
    }));
    return { client, caller, operator };
  };
  const first = await ctl.connect(undefined, { isQuiet: true, signsInLater: true });
  const forks: Client[] = [];
  const signedIn = (name: string, password: string): Session => {
    forks.push(first.fork({ username: name, password, token: "" }));
    return sessionOf(forks.at(-1)!, byPassword(name, password));
  };
  const byPassword = (name: string, password: string): Operator => {
    const signIn = (): Caller => signedIn(name, password).caller;
    return { kind: "password", name, rescuePassword: rescuePassword(password), signIn };
  };
  const connection = await ctl.connection();
  const { username, password: given = "" } = connection.credentials;
  const byFlags = username === undefined ? byCertificate(connection) : byPassword(username, given);
  let session = sessionOf(first, byFlags);
  try {
    const stored = await readStored(session.caller, file).catch((error: unknown) => {
      const name = username ?? ROOT;
      const password = file.users?.get(name)?.password;
      if (!isDenied(error) || password?.kind !== "set") throw error;
      session = signedIn(name, password.text);
      return readStored(session.caller, file);
    });
    await work(session, stored);
  } catch (error) {
    const { operator } = session;
    if (!isDryRun && operator.kind !== "unknown" && isDenied(error))
      await rescue(signedIn(RESCUE_USER, operator.rescuePassword), operator);
    throw error;
  } finally {
    for (const fork of forks) fork.close();
  }
}

/** A token counts before a certificate, and has no name. */
function byCertificate({ credentials, tls }: Connection): Operator {
  const { certificate = "", key } = tls?.current() ?? {};
  const [leaf] = pemBlocks(certificate);
  if (credentials.token !== undefined || leaf === undefined || key === undefined)
    return { kind: "unknown" };
  const name = parseCertificate(leaf.der).subject.commonName;
  return { kind: "certificate", name, rescuePassword: rescuePassword(key) };
}

const WHY_REFUSED = {
  certificate:
    "the cluster does not take this certificate for a user; start the members with --client-cert-auth and connect without a proxy",
  password: "the cluster has refused the password of --user; correct it",
} as const;

/** Returns if the temporary user does not exist. Otherwise turns authentication off, and throws. */
async function rescue({ caller }: Session, { kind }: KnownOperator): Promise<void> {
  try {
    for (const step of RESCUE) await step(caller);
  } catch (error) {
    if (isDenied(error)) return;
    throw error;
  }
  throw new Exit(
    EXIT.error,
    `authentication is off again, because ${WHY_REFUSED[kind]}, or give root a passwordFile`,
  );
}

const DENIALS = ["userEmpty", "userNotFound", "authFailed", "permissionDenied"] as const;

/** Whether the cluster has refused the caller's credentials or rights. */
export function isDenied(error: unknown): boolean {
  return error instanceof StatusError && DENIALS.some((name) => error.is(name));
}
