import { define } from "../define.ts";
import { DEPLOY_FLAGS, taskOf } from "../deploy/task.ts";

export const deploy = define({
  use: "deploy [options] <key> <file | - | --continue | --abort>",
  long: `
Gives a new file to the machines that report on a key: first to one machine,
then batch by batch. Each batch must become current, and stay so for --hold.
The key changes last. If a machine fails, all go back to the key's file.

Before it writes, the command parses the file, asks the policies, shows the
differences and the batches, and asks. The file "-" is standard input.

Agents take part with "stages: true". Other machines get the file together,
when the key changes. Until then the file waits in a stage, which stays open
after Ctrl-C or --machines. --continue finishes it and --abort undoes it, from
any machine. Any put of the key ends it at once.

A machine whose agent has stopped does not report, so the plan does not list it.
It gets the key's file when its agent starts. To check first that N machines
report, run "quordctl rollout KEY --min N".

The exit status is 0 only if all machines are current with the new key, the
machines of --machines have the file, all machines are back after --abort, or a
dry run passes. With --write-out=json, each line of the output is one event.`,
  example: `
quordctl deploy shop/application.yaml application.yaml --dry-run
quordctl deploy shop/application.yaml application.yaml --machines web1 --yes
quordctl deploy shop/application.yaml --abort --yes
quordctl deploy shop/application.yaml application.yaml --hold 5s --yes`,
  flags: DEPLOY_FLAGS,
  run: async ({ args, context: ctl }, flags) => {
    ctl.requireFormat("simple", "json");
    const task = taskOf(ctl, args, flags);
    const { readDeployFile } = await import("./deploy-file.ts");
    const file = task.path === undefined ? undefined : await readDeployFile(ctl, task, task.path);
    const { runTask } = await import("../deploy/session.ts");
    await runTask(ctl, task, file);
  },
});
