import { define } from "../define.ts";

/** The version of etcd that this program matches. */
const ETCD_VERSION = "3.7.3";
const API_VERSION = "3.7";

export const version = define({
  use: "version",
  example: "quordctl version",
  run: ({ context: ctl }) => {
    // Scripts search for these lines.
    ctl.out(`etcdctl version: ${ETCD_VERSION}\nAPI version: ${API_VERSION}\n`);
  },
});
