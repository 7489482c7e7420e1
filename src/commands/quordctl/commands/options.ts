import { flagUsages } from "../../../common/command-line/index.ts";
import { define } from "../define.ts";
import { globalFlags } from "../global-flags.ts";

const INTRO = `Every command takes these flags. A variable sets the same: ETCDCTL_WRITE_OUT is
--write-out.`;

export const options = define({
  use: "options",
  example: "quordctl options",
  run: ({ context: ctl }) => {
    ctl.out(`${INTRO}\n\n${flagUsages(globalFlags)}`);
  },
});
