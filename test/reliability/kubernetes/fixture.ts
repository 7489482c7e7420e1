/** What the checks with a real kube-apiserver share. */
import type { Write } from "../../compatibility/moving/kubernetes.ts";
import type { Shell } from "../../compatibility/moving/shell.ts";

/** Clients come over TLS, with a certificate. */
export function memberFlags({ dir }: Shell): string[] {
  return [
    `--cert-file=${dir}/server.pem`,
    `--key-file=${dir}/server-key.pem`,
    `--trusted-ca-file=${dir}/ca.pem`,
    "--client-cert-auth=true",
    "--watch-progress-notify-interval=5s",
  ];
}

/**
 * The longest time between `from` and `until` in which some writer had no success. `writes` must
 * include earlier writes, because a writer whose call still hangs has no later ones.
 */
export function longestGapMs(writes: readonly Write[], from: number, until: number): number {
  const gaps = [...Map.groupBy(writes, ({ writer }) => writer).values()].flatMap((own) => {
    const acknowledged = own.filter(
      ({ failure, endedAt }) => failure === undefined && endedAt > from,
    );
    const moments = [from, ...acknowledged.map(({ endedAt }) => Math.min(endedAt, until)), until];
    return moments.slice(1).map((at, i) => at - moments[i]!);
  });
  return Math.max(...gaps);
}
