import { define } from "../define.ts";
import { DEPLOY_FLAGS, taskOf } from "../deploy/task.ts";

export const deploy = define({
  use: "deploy [options] <key or prefix/> <file | folder | - | --to | --continue | --abort>",
  long: `
Gives a file, or all files of a folder, to the machines that follow the keys:
first to one machine, then batch by batch. Each machine must show that it has
the files, and has been healthy for --hold without a break. The keys change
last. If a machine fails, all go back to the keys. That stops if it breaks a
healthy machine.

Before it writes, the command parses the changed files, asks the policies, shows
the differences and the batches, and asks. The file "-" is standard input.

The prefix of a folder ends in a slash. The machines get what a checkout has,
with executable bits, and with links followed. Files that Git ignores, editors'
backups and this command's credentials are left out. A folder that Git ignores
is taken whole. Patterns are written as in .gitignore, with commas between.

Agents take part with "stages: true". Other machines get the files together,
when the keys change. Until then the files wait in a stage, which stays open
after Ctrl-C or --machines. The same command or --continue finishes it, and
--abort undoes it, from any machine.

A machine whose agent has stopped does not report, so the plan does not list it.
It gets the keys when its agent starts. Give --min the number that you expect.

The exit status is 0 only if all machines are current with the new keys, the
machines of --machines have the files, all machines are back after --abort, or a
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
    const { runTask } = await import("../deploy/session.ts");
    await runTask(ctl, task);
  },
});
