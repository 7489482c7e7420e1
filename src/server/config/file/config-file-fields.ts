/** The keys of the configuration file, and the flag that each key sets. */
import { FLAGS, type Flag, type FlagName } from "../flag-table.ts";
import { OLD_FLAGS } from "../old-flags.ts";
import type { GoType } from "./json-types.ts";

export type Field =
  | { readonly kind: "group"; readonly group: Group }
  | {
      readonly kind: "value";
      readonly type: GoType;
      /** The name of a current or an old flag. */
      readonly flag: string;
    };

/** An object in the file. Error texts name its Go type. */
export interface Group {
  readonly type: string;
  readonly fields: ReadonlyMap<string, Field>;
}

/** Finds a key, ignoring case if need be, as Go's decoder does. */
export function findField(group: Group, key: string): Field | undefined {
  const exact = group.fields.get(key);
  if (exact !== undefined) return exact;
  for (const [name, field] of group.fields) {
    if (name.toLowerCase() === key.toLowerCase()) return field;
  }
  return undefined;
}

/** The keys that lead to a flag's value, such as `["PeerTLSInfo", "CRLFile"]`, if the file has any. */
export function keysOf(flag: string, within: Group = TOP): string[] | undefined {
  for (const [key, field] of within.fields) {
    if (field.kind === "value" && field.flag === flag) return [key];
    const inner = field.kind === "group" ? keysOf(flag, field.group) : undefined;
    if (inner !== undefined) return [key, ...inner];
  }
  return undefined;
}

/** Flags without a key of the same name at the top of the file. */
const NOT_IN_FILE =
  /^(config-file|version|discovery-(?!srv|proxy).*|raft-.*-timeout|socket-.*|(peer-|client-)?(cert|key|crl)-file|(peer-)?client-.*|(trusted-)?ca-file|(peer-)?auto-tls|peer-.*)$/;

const LISTS: ReadonlySet<string> = new Set(["log-output", "log-outputs", "cipher-suites"]);

const security = (prefix: "client" | "peer"): Group => {
  const flag = (name: string): FlagName => (prefix === "peer" ? `peer-${name}` : name) as FlagName;
  const isPeer = prefix === "peer";
  return group("embed.securityConfig", [
    ["cert-file", "string", flag("cert-file")],
    ["key-file", "string", flag("key-file")],
    ["client-cert-file", "string", flag("client-cert-file")],
    ["client-key-file", "string", flag("client-key-file")],
    ["client-cert-auth", "bool", flag("client-cert-auth")],
    ["trusted-ca-file", "string", flag("trusted-ca-file")],
    ["ca-file", "string", flag("ca-file")],
    ["auto-tls", "bool", flag("auto-tls")],
    ["allowed-cn", "[]string", `${prefix}-cert-allowed-cn`],
    ["allowed-hostname", "[]string", `${prefix}-cert-allowed-hostname`],
    [
      "skip-client-san-verification",
      "bool",
      isPeer ? "peer-skip-client-san-verification" : "metrics-skip-client-san-verification",
    ],
  ]);
};

/**
 * Go's decoder also fills etcd's internal TLS structure from the file. That is the only way to name
 * a revocation list there.
 */
const tlsInfo = (side: "client" | "peer"): Group =>
  group("transport.TLSInfo", [
    ["CRLFile", "string", `${side}-crl-file`],
    ["AllowedCN", "string", `${side}-cert-allowed-cn`],
    ["AllowedHostname", "string", `${side}-cert-allowed-hostname`],
  ]);

type Row = readonly [key: string, type: GoType, flag: FlagName];

function group(
  type: string,
  rows: readonly Row[],
  groups: readonly (readonly [key: string, group: Group])[] = [],
): Group {
  const fields = new Map<string, Field>();
  for (const [key, goType, flag] of rows) {
    fields.set(key, { kind: "value", type: goType, flag });
  }
  for (const [key, inner] of groups) {
    fields.set(key, { kind: "group", group: inner });
  }
  return { type, fields };
}

const discovery = group(
  "v3discovery.DiscoveryConfig",
  [["token", "string", "discovery-token"]],
  [
    [
      "client",
      group(
        "clientv3.ConfigSpec",
        [
          ["endpoints", "[]string", "discovery-endpoints"],
          ["request-timeout", "time.Duration", "discovery-request-timeout"],
          ["dial-timeout", "time.Duration", "discovery-dial-timeout"],
          ["keepalive-time", "time.Duration", "discovery-keepalive-time"],
          ["keepalive-timeout", "time.Duration", "discovery-keepalive-timeout"],
        ],
        [
          [
            "secure",
            group("clientv3.SecureConfig", [
              ["cert", "string", "discovery-cert"],
              ["key", "string", "discovery-key"],
              ["cacert", "string", "discovery-cacert"],
              ["insecure-transport", "bool", "discovery-insecure-transport"],
              ["insecure-skip-tls-verify", "bool", "discovery-insecure-skip-tls-verify"],
            ]),
          ],
          [
            "auth",
            group("clientv3.AuthConfig", [
              ["username", "string", "discovery-user"],
              ["password", "string", "discovery-password"],
            ]),
          ],
        ],
      ),
    ],
  ],
);

const sockets = group("transport.SocketOpts", [
  ["reuse-port", "bool", "socket-reuse-port"],
  ["reuse-address", "bool", "socket-reuse-address"],
]);

/** The file as a whole. */
export const TOP: Group = { type: "embed.configYAML", fields: topFields() };

function topFields(): ReadonlyMap<string, Field> {
  const fields = new Map<string, Field>();
  for (const [name, { kind }] of [...Object.entries<Flag>(FLAGS), ...OLD_FLAGS]) {
    if (kind === "ignored" || NOT_IN_FILE.test(name)) continue;
    fields.set(name, { kind: "value", type: typeOf(name, kind), flag: name });
  }
  const groups: readonly (readonly [string, Group])[] = [
    ["client-transport-security", security("client")],
    ["peer-transport-security", security("peer")],
    ["ClientTLSInfo", tlsInfo("client")],
    ["PeerTLSInfo", tlsInfo("peer")],
    ["socket-options", sockets],
    ["discovery-config", discovery],
  ];
  for (const [name, inner] of groups) fields.set(name, { kind: "group", group: inner });
  return fields;
}

function typeOf(name: string, kind: Flag["kind"]): GoType {
  switch (kind) {
    case "bool":
    case "int":
    case "int64":
    case "uint":
    case "uint32":
    case "uint64":
      return kind;
    case "duration":
      return "time.Duration";
    default:
      return LISTS.has(name) ? "[]string" : "string";
  }
}
