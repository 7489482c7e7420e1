import { define } from "../define.ts";

/** The version of etcd that this program matches. */
const ETCD_VERSION = "3.7.3";
const API_VERSION = "3.7";

export const version = define({
  use: "version",
  example: "quordutl version",
  run: ({ context: utl }) => {
    // Scripts search for these lines.
    utl.out(`etcdutl version: ${ETCD_VERSION}\nAPI version: ${API_VERSION}\n`);
  },
});
