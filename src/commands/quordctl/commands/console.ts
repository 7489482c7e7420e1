import { boolFlag, EXIT, Exit, stringFlag } from "../../../common/command-line/index.ts";
import { splitHostPort } from "../../../wire/sockets/index.ts";
import { type RunningConsole, startConsole } from "../../../apps/console-loader/index.ts";
import type { Ctl } from "../ctl.ts";
import { badArgs, define } from "../define.ts";
import { aborted, interrupts } from "../interrupts.ts";

export const consoleCommand = define({
  use: "console [options]",
  long: `
Serves the console on this machine, and prints a link to it. The link works
once, and gives its tab the rights of this command: its user and certificate.
Enter prints another link.

With --listen-cert and --listen-key it serves a team, on any address. The
cluster must have users then, and each person signs in as their own.`,
  example: `
quordctl console
quordctl console --user=alice --read-only
quordctl console --listen=0.0.0.0:8443 --listen-cert=tls.crt --listen-key=tls.key`,
  flags: {
    listen: stringFlag("HOST:PORT of the console; port 0 is a free one", "127.0.0.1:0"),
    "listen-cert": stringFlag("the console's own certificate, for a team"),
    "listen-key": stringFlag("the key of --listen-cert"),
    "read-only": boolFlag("refuse every change"),
  },
  run: async ({ args, context: ctl }, flags) => {
    if (args.length > 0) badArgs("console command takes no arguments");
    const listen = splitHostPort(flags.listen) ?? badArgs("--listen must be HOST:PORT");
    const { "listen-cert": certFile, "listen-key": keyFile } = flags;
    const team = certFile === "" ? undefined : { certFile, keyFile };
    const running = await startConsole({
      connection: await ctl.connection(),
      listen,
      team,
      isReadOnly: flags["read-only"],
      log: (line) => ctl.err(`${line}\n`),
    }).catch((error: Error) => {
      throw new Exit(EXIT.error, error.message);
    });
    const stopped = aborted(interrupts());
    ctl.out(`${running.newLink()}\n`);
    if (team === undefined) void printLinks(ctl, running);
    await stopped;
    running.close();
  },
});

async function printLinks(ctl: Ctl, running: RunningConsole): Promise<void> {
  while ((await ctl.lines.next()) !== undefined) ctl.out(`${running.newLink()}\n`);
}
