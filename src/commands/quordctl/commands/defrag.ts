import { formatDuration } from "../../../common/base/index.ts";
import { boolFlag, EXIT, Exit } from "../../../common/command-line/index.ts";
import type { Client, Deadline } from "../../../client/core/index.ts";
import type { Ctl } from "../ctl.ts";
import { commandDeadline, define } from "../define.ts";
import { targets } from "../targets.ts";

const flags = {
  cluster: boolFlag("ask all members, not only those in --endpoints"),
} as const;

const DEFRAG_MS = 10 * 60_000;

export const defrag = define({
  use: "defrag",
  long: `
A server of quord keeps answering meanwhile. By itself it returns space only
where that frees much. A server of etcd answers nobody until it is done.
A server that answers gets ten minutes, unless --command-timeout is given.`,
  example: "quordctl defrag",
  persistentFlags: flags,
  flags,
  run: async ({ context: ctl }, flags) => {
    const { describeError, maintenance } = await import("../../../client/core/index.ts");
    let failed = false;
    for (const endpoint of await targets(ctl, flags.cluster)) {
      const client = await ctl.connect([endpoint]);
      const started = performance.now();
      const deadline = await deadlineOf(ctl, client);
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

/**
 * Repacking a large store takes longer than the default of `--command-timeout`. That default still
 * applies to a server that does not answer, so that the next one soon gets its turn.
 */
async function deadlineOf(ctl: Ctl, client: Client): Promise<Deadline> {
  const core = await import("../../../client/core/index.ts");
  const deadline = await commandDeadline(ctl);
  if (ctl.given("command-timeout")) return deadline;
  return client.call(core.maintenance.status, {}, { deadline }).then(
    () => core.Deadline.in(DEFRAG_MS),
    () => deadline,
  );
}
