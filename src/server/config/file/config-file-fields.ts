/** The keys of the configuration file, and the flag that each key sets. */
import { FLAGS, type Flag, type FlagName } from "../flag-table.ts";
import { OLD_FLAGS } from "../old-flags.ts";
import type { GoType } from "./json-types.ts";

export type Field =
  | { readonly kind: "group"; readonly group: Group }
  | {
      readonly kind: "value";
      readonly type: GoType;
      /** The field's name in error texts. */
      readonly path: string;
      /** The name of a current or an old flag. */
      readonly flag: string;
    };

/** An object in the file. Error texts name it by its Go type and its path. */
export interface Group {
  readonly struct: string;
  readonly type: string;
  readonly outer: string;
  readonly path: string;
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

/** Flags without a key of the same name at the top of the file. */
const NOT_IN_FILE =
  /^(config-file|version|discovery-(?!srv|proxy).*|raft-.*-timeout|socket-.*|(peer-|client-)?(cert|key|crl)-file|(peer-)?client-.*|(trusted-)?ca-file|(peer-)?auto-tls|peer-.*)$/;

/** Keys that etcd decodes as text first and parses later; error texts name that structure. */
const AS_TEXT =
  /^(listen-(peer|client|client-http)-urls|initial-advertise-peer-urls|advertise-client-urls|cors|host-whitelist|feature-gates)$/;

const LISTS: ReadonlySet<string> = new Set(["log-output", "log-outputs", "cipher-suites"]);

const security = (prefix: "client" | "peer"): Group => {
  const flag = (name: string): FlagName => (prefix === "peer" ? `peer-${name}` : name) as FlagName;
  const isPeer = prefix === "peer";
  return group(
    "securityConfig",
    "embed.securityConfig",
    `configJSON.${prefix}-transport-security`,
    [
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
    ],
  );
};

/**
 * Go's decoder also fills etcd's internal TLS structure from the file. That is the only way to name
 * a revocation list there.
 */
const tlsInfo = (key: string, side: "client" | "peer"): readonly [string, Group] => [
  key,
  group("TLSInfo", "transport.TLSInfo", `Config.${key}`, [
    ["CRLFile", "string", `${side}-crl-file`],
    ["AllowedCN", "string", `${side}-cert-allowed-cn`],
    ["AllowedHostname", "string", `${side}-cert-allowed-hostname`],
  ]),
];

type Row = readonly [key: string, type: GoType, flag: FlagName];

function group(
  struct: string,
  type: string,
  path: string,
  rows: readonly Row[],
  groups: readonly (readonly [key: string, group: Group])[] = [],
): Group {
  const fields = new Map<string, Field>();
  for (const [key, goType, flag] of rows) {
    fields.set(key, { kind: "value", type: goType, path: `${struct}.${path}.${key}`, flag });
  }
  for (const [key, inner] of groups) {
    fields.set(key, { kind: "group", group: { ...inner, outer: struct } });
  }
  return { struct, type, outer: "configYAML", path, fields };
}

const CLIENT_PATH = "Config.discovery-config.client";

const discovery = group(
  "DiscoveryConfig",
  "v3discovery.DiscoveryConfig",
  "Config.discovery-config",
  [["token", "string", "discovery-token"]],
  [
    [
      "client",
      group(
        "ConfigSpec",
        "clientv3.ConfigSpec",
        CLIENT_PATH,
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
            group("SecureConfig", "clientv3.SecureConfig", `${CLIENT_PATH}.secure`, [
              ["cert", "string", "discovery-cert"],
              ["key", "string", "discovery-key"],
              ["cacert", "string", "discovery-cacert"],
              ["insecure-transport", "bool", "discovery-insecure-transport"],
              ["insecure-skip-tls-verify", "bool", "discovery-insecure-skip-tls-verify"],
            ]),
          ],
          [
            "auth",
            group("AuthConfig", "clientv3.AuthConfig", `${CLIENT_PATH}.auth`, [
              ["username", "string", "discovery-user"],
              ["password", "string", "discovery-password"],
            ]),
          ],
        ],
      ),
    ],
  ],
);

const sockets = group("SocketOpts", "transport.SocketOpts", "Config.socket-options", [
  ["reuse-port", "bool", "socket-reuse-port"],
  ["reuse-address", "bool", "socket-reuse-address"],
]);

/** The file as a whole. */
export const TOP: Group = {
  struct: "configYAML",
  type: "embed.configYAML",
  outer: "",
  path: "",
  fields: topFields(),
};

function topFields(): ReadonlyMap<string, Field> {
  const fields = new Map<string, Field>();
  for (const [name, { kind }] of [...Object.entries<Flag>(FLAGS), ...OLD_FLAGS]) {
    if (kind === "ignored" || NOT_IN_FILE.test(name)) continue;
    const holder = AS_TEXT.test(name) ? "configJSON" : "Config";
    const path = `configYAML.${holder}.${name}`;
    fields.set(name, { kind: "value", type: typeOf(name, kind), path, flag: name });
  }
  const groups: readonly (readonly [string, Group])[] = [
    ["client-transport-security", security("client")],
    ["peer-transport-security", security("peer")],
    tlsInfo("ClientTLSInfo", "client"),
    tlsInfo("PeerTLSInfo", "peer"),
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
