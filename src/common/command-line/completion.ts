import type { CommandBody } from "./command.ts";
import { completionScript, SHELLS, type Shell } from "./completion-scripts.ts";
import { UsageError } from "./flags.ts";

/** The command `completion`, which prints the script for a shell. */
export function completionCommand<C>(
  program: string,
  out: (context: C, text: string) => void,
): CommandBody<C> {
  return {
    use: `completion [${SHELLS.join("|")}]`,
    plainUseLine: true,
    long: howToLoad(program),
    example: `source <(${program} completion bash)`,
    flags: {},
    offers: (args) => (args.length === 0 ? SHELLS : []),
    run: ({ args, context }) => {
      if (args.length !== 1) throw new UsageError(`accepts 1 arg(s), received ${args.length}`);
      const shell = args[0]!;
      if (!isShell(shell)) {
        throw new UsageError(`invalid argument "${shell}" for "${program} completion"`);
      }
      out(context, completionScript(shell, program));
    },
  };
}

const isShell = (name: string): name is Shell => (SHELLS as readonly string[]).includes(name);

const howToLoad = (program: string) => `
The line for your shell loads the script. Put the line into the file that your
shell reads when it starts:

  bash         source <(${program} completion bash)
  zsh          source <(${program} completion zsh)
  fish         ${program} completion fish | source
  PowerShell   ${program} completion powershell | Out-String | Invoke-Expression`;
