import {
  boolFlag,
  connectionFlags,
  durationFlag,
  type FlagValues,
  FORMATS,
  intFlag,
  offering,
  stringFlag,
} from "../../common/command-line/index.ts";

/**
 * The flags of every command. Each can also be set by a variable, such as `ETCDCTL_DIAL_TIMEOUT`.
 */
export const globalFlags = {
  ...connectionFlags,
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
} as const;

export type GlobalFlags = FlagValues<typeof globalFlags>;
