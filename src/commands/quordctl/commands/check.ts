import { define } from "../define.ts";
import { datascale } from "./check-datascale.ts";
import { perf } from "./check-perf.ts";

export const check = define({
  use: "check <subcommand>",
  commands: [perf, datascale],
});
