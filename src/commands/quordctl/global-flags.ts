import {
  boolFlag,
  durationFlag,
  type FlagValues,
  FORMATS,
  intFlag,
  offering,
  stringFlag,
  stringsFlag,
} from "../../common/command-line/index.ts";

/** The flags of every command. A variable sets the same: `ETCDCTL_DIAL_TIMEOUT`. */
export const globalFlags = {
  endpoints: stringsFlag("servers to ask, with commas between", ["127.0.0.1:2379"]),
  debug: boolFlag("print these flags with their values first"),
  "write-out": offering(
    FORMATS.toSorted(),
    stringFlag("how to print answers: fields, json, protobuf, simple or table", "simple", "w"),
  ),
  hex: boolFlag("print keys, values and IDs in hexadecimal"),
  "dial-timeout": durationFlag("how long signing in with --user may take", 2_000),
  "command-timeout": durationFlag("how long a short command, such as get, may take", 5_000),
  "keepalive-time": durationFlag(
    "ask a silent server after this time whether it is there; 10s at least, 0 never asks",
    2_000,
  ),
  "keepalive-timeout": durationFlag("how long its answer to that may take", 6_000),
  "max-request-bytes": intFlag("size of the largest request; 0 is 2 MiB"),
  "max-recv-bytes": intFlag("size of the largest answer; 0 is 2 GiB"),
  "insecure-transport": boolFlag(
    "connect without TLS, unless https:// or another flag asks for it",
    true,
  ),
  "insecure-discovery": boolFlag("let --discovery-srv find servers without TLS, too", true),
  "insecure-skip-tls-verify": boolFlag("trust any certificate of a server; only safe in tests"),
  cert: stringFlag("file with the certificate to show to servers"),
  key: stringFlag("file with the private key for --cert"),
  cacert: stringFlag("file with the authorities that sign certificates of servers"),
  "auth-jwt-token": stringFlag("token to sign in with, in place of --user and --password"),
  user: stringFlag("name:password, or a name; then the command asks for the password"),
  password: stringFlag("password, if --user is only a name"),
  "discovery-srv": stringFlag("find the servers in the SRV records of this domain", "", "d"),
  "discovery-srv-name": stringFlag("NAME, for records called _etcd-client-NAME"),
} as const;

export type GlobalFlags = FlagValues<typeof globalFlags>;
