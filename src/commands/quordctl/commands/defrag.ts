import { formatDuration } from "../../../common/base/index.ts";
import { boolFlag, EXIT, Exit } from "../../../common/command-line/index.ts";
import { commandDeadline, define } from "../define.ts";
import { targets } from "../targets.ts";

const flags = {
  cluster: boolFlag("ask all members, not only those in --endpoints"),
} as const;

export const defrag = define({
  use: "defrag",
  long: `
A server of quord keeps answering meanwhile. By itself it returns space only
where that frees much. A server of etcd answers nobody until it is done. For a
large store, raise --command-timeout.`,
  example: "quordctl defrag",
  persistentFlags: flags,
  flags,
  run: async ({ context: ctl }, flags) => {
    const { describeError, maintenance } = await import("../../../client/core/index.ts");
    let failed = false;
    for (const endpoint of await targets(ctl, flags.cluster)) {
      const client = await ctl.connect([endpoint]);
      const deadline = await commandDeadline(ctl);
      const started = performance.now();
      const took = () => `took ${formatDuration(performance.now() - started)}`;
      try {
        await client.call(maintenance.defragment, {}, { deadline });
        ctl.out(`Finished defragmenting etcd member[${endpoint}]. ${took()}\n`);
      } catch (error) {
        failed = true;
        const reason = `${took()}. (${describeError(error, deadline)})`;
        ctl.err(`Failed to defragment etcd member[${endpoint}]. ${reason}\n`);
      }
      client.close();
    }
    if (failed) throw new Exit(EXIT.error);
  },
});
