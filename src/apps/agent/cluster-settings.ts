import { passwordIn, readFileInTime, readFileNow } from "../../common/files/index.ts";
import { checkEndpoint } from "../../client/core/index.ts";
import type { Setting } from "./setting.ts";
import { readTls, type TlsSettings } from "./tls.ts";

/** The section `cluster`. */
export interface ClusterSettings {
  readonly endpoints: readonly string[];
  readonly tls: TlsSettings | undefined;
  readonly user: User | undefined;
  /** The TTL of the lease that holds the agent's instances. */
  readonly ttlSeconds: number;
}

type User =
  | { readonly name: string; readonly password: string }
  | { readonly name: string; readonly passwordFile: string };

const DEFAULTS = { endpoints: ["127.0.0.1:2379"], tls: undefined, user: undefined, ttlSeconds: 10 };
/** With the default election timeout, members grant no shorter lease. */
const TTL_MS_MIN = 2_000;

export function readCluster(setting: Setting | undefined): ClusterSettings {
  if (setting === undefined) return DEFAULTS;
  const keys = setting.keys({
    optional: ["endpoints", "tls", "user", "password", "password-file", "lease-ttl"],
  });
  const tls = keys.tls && readTls(keys.tls);
  const ttlMs = keys["lease-ttl"]?.durationMs({ minMs: TTL_MS_MIN });
  return {
    endpoints: keys.endpoints ? readEndpoints(keys.endpoints, tls) : DEFAULTS.endpoints,
    tls,
    user: readUser(keys),
    ttlSeconds: ttlMs === undefined ? DEFAULTS.ttlSeconds : Math.ceil(ttlMs / 1000),
  };
}

/**
 * A password file is read at each call, so a new password needs no reload. Rejects if the read
 * fails.
 */
export async function passwordOf(user: User): Promise<string> {
  if ("password" in user) return user.password;
  return passwordIn(await readFileInTime(user.passwordFile), user.passwordFile);
}

function readEndpoints(setting: Setting, tls: TlsSettings | undefined): string[] {
  const endpoints = [...new Set(setting.texts())];
  if (endpoints.length === 0) setting.fail("expected at least one member, such as 127.0.0.1:2379");
  for (const endpoint of endpoints) {
    setting.blame(() => checkEndpoint(endpoint, { hasTls: tls !== undefined }));
  }
  return endpoints;
}

function readUser(
  keys: Partial<Record<"user" | "password" | "password-file", Setting>>,
): User | undefined {
  const { user, password, "password-file": file } = keys;
  if (user === undefined) return (password ?? file)?.fail("the key user is missing");
  if (password !== undefined) {
    file?.fail("give password or password-file, not both");
    return { name: user.text(), password: password.text() };
  }
  if (file === undefined) return user.fail("the key password or password-file is missing");
  const [name, passwordFile] = [user.text(), file.path()];
  file.blame(() => passwordIn(readFileNow(passwordFile), passwordFile));
  return { name, passwordFile };
}
