/** Advice on why a command gets no answer. */
import type { Advice } from "../../../common/command-line/index.ts";

/** What keeps a command from an answer. `endpoint` has no user and no password. */
export type Obstacle = { readonly endpoint: string } & (
  | { readonly kind: "failed"; readonly reason: string }
  | { readonly kind: "needsTls" | "silent" | "noLeader" }
);

const CERTS = '--certs FOLDER (the folder from "quordutl certs")';
const FORM =
  "Write it as HOST:PORT, such as --endpoints 127.0.0.1:2379, with commas between several.";

export const NO_LEADER: Advice = [
  "The cluster has no leader, so it can neither write nor confirm a read.",
  "More than half of its members must run and reach each other. Start those that are down.",
  '"get --consistency=s" reads what this member has meanwhile. To see who is missing:',
  "$ quordctl doctor",
];

/** The reasons of failed connections. The first row that matches counts. */
const REASONS: readonly (readonly [RegExp, (endpoint: string, reason: string) => Advice])[] = [
  [
    /connection refused|connect: no such file/,
    (endpoint) => [
      `Nothing listens at ${endpoint}.`,
      'If no server is running, start one with "quord" in another terminal.',
      "If it runs elsewhere, name it with --endpoints HOST:PORT, or in the variable " +
        "ETCDCTL_ENDPOINTS. The usual port is 2379.",
    ],
  ],
  [
    /missing port|invalid port|Port should/,
    (endpoint) => [`The address ${endpoint} has no valid port.`, FORM],
  ],
  [
    /lookup /,
    (endpoint) => [
      `The host name in ${endpoint} does not resolve.`,
      "Check its spelling in --endpoints or ETCDCTL_ENDPOINTS, or use the server's IP address.",
    ],
  ],
  [
    /unknown authority/,
    (endpoint) => [
      `The certificate of ${endpoint} is signed by an unknown authority.`,
      `Name the authority of this cluster with ${CERTS}, or with --cacert ca.crt.`,
      "If you have done so, the file is not this cluster's ca.crt in the PEM format.",
    ],
  ],
  [
    /x509: certificate has expired/,
    (endpoint, reason) => [
      `The certificate of ${endpoint} has expired, or is not valid yet.`,
      "Check this machine's clock. If it is right, renew the server's certificate:",
      "$ quordutl certs NAME=HOST --out FOLDER",
      x509Details(reason),
    ],
  ],
  [
    /x509: (certificate is (not )?valid for|cannot validate|certificate relies)/,
    (endpoint, reason) => [
      `The certificate of ${endpoint} is for another host name.`,
      "Write a name of the certificate in --endpoints, or give the server one with both names:",
      "$ quordutl certs NAME=HOST,OTHER-HOST --out FOLDER",
      x509Details(reason),
    ],
  ],
  [
    /remote error: tls: expired certificate/,
    (endpoint) => [
      `${endpoint} says that your client certificate has expired.`,
      "To renew it:",
      "$ quordutl certs --client NAME --out FOLDER",
    ],
  ],
  [
    /remote error: tls: (\w+ )?certificate/,
    (endpoint) => [
      `${endpoint} demands a client certificate, and got none that it trusts.`,
      `Add ${CERTS}, or --cert FILE and --key FILE. The cluster's own authority must have signed it.`,
    ],
  ],
  [
    /does not look like a TLS handshake|handshake failed: EOF/,
    (endpoint) => [
      `${endpoint} does not answer with TLS.`,
      "The server probably runs without certificates. Write http:// in place of https://, and " +
        "leave out --certs, --cacert, --cert and --key.",
    ],
  ],
  [
    /ALPN|no application protocol|server preface: (EOF|read)|connection is draining/,
    (endpoint) => [
      `${endpoint} is open, but does not serve clients.`,
      'A member does so while it waits for others, or is damaged. "quordctl doctor" with the same ' +
        "flags then says why.",
      "Otherwise this is the peer port (usually 2380), or that of another program: write the " +
        "client port (usually 2379) in --endpoints.",
    ],
  ],
];

export function obstacleAdvice(obstacle: Obstacle): Advice {
  const { endpoint } = obstacle;
  switch (obstacle.kind) {
    case "noLeader":
      return NO_LEADER;
    case "needsTls":
      return [
        `${endpoint} expects TLS, and this command connects without it.`,
        `Add ${CERTS}, or --cacert ca.crt. The address must not begin with http://.`,
      ];
    case "silent":
      return [
        `${endpoint} does not answer.`,
        "A member that has just started is silent until more than half of its cluster runs: start " +
          "the others. Otherwise check the address, the firewall and the server's log.",
      ];
    case "failed":
      return (
        REASONS.find(([pattern]) => pattern.test(obstacle.reason))?.[1](
          endpoint,
          obstacle.reason,
        ) ?? [
          `Cannot connect to ${endpoint}.`,
          "Check the address in --endpoints or ETCDCTL_ENDPOINTS, the network and the server's log.",
          `Details: ${obstacle.reason}`,
        ]
      );
  }
}

const x509Details = (reason: string): string => `Details: ${reason.split("x509: ").at(-1)}`;
