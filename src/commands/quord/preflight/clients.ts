import { type Finding, note } from "./findings.ts";

/**
 * Names the clients that rely on calls without a valid token, which etcd allowed until it fixed
 * CVE-2026-33413. A directory does not record etcd's patch release, so these are only notes.
 * `authToken` is the value of `--auth-token`.
 */
export function checkClients(authToken: string): Finding[] {
  const patroni = note(
    "with users, quord checks more calls than etcd before 3.5.28 and 3.6.9: upgrade Patroni 4.1.0 or earlier, which lists the members before it signs in",
  );
  const jetcd = note(
    "jetcd stops renewing its leases when its JWT expires: use --auth-token=simple with it",
  );
  return authToken.startsWith("jwt") ? [patroni, jetcd] : [patroni];
}
