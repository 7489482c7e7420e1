/** All help texts of a program, found as a user finds them: from the list of commands on. */
import { helpOutline } from "./help-outline.ts";

export interface HelpPage {
  /** Without the program's name: `lease grant`. */
  readonly command: string;
  readonly text: string;
  /** Shell commands. */
  readonly example: string;
  /** Whether the command only has subcommands. */
  readonly isGroup: boolean;
}

/** `help` prints the help text of the command that the words name. */
export async function helpPages(
  help: (words: readonly string[]) => Promise<string>,
  path: readonly string[] = [],
): Promise<HelpPage[]> {
  const text = await help(path);
  const [, example = ""] = /^Examples:\n((?:  .*\n)+)/m.exec(text) ?? [];
  const [, names = ""] = /^Commands:\n(.+)$/ms.exec(helpOutline(text)) ?? [];
  const page = { command: path.join(" "), text, example, isGroup: names !== "" };
  const pages = [page];
  for (const name of names.match(/\S+/g) ?? [])
    pages.push(...(await helpPages(help, [...path, name])));
  return pages;
}
