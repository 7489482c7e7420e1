import {
  type Command,
  type CommandBody,
  type CommandSpec,
  command,
  type Flags,
} from "../../common/command-line/index.ts";
import type { Utl } from "./utl.ts";

/** Defines a command of this program. `main.ts` has its description for lists. */
export function define<F extends Flags = Record<never, never>>(
  spec: CommandSpec<Utl, F>,
): CommandBody<Utl> {
  return command(spec);
}

/** Defines a command of a group. */
export function defineSub<F extends Flags = Record<never, never>>(
  spec: CommandSpec<Utl, F> & { readonly short: string },
): Command<Utl> {
  return { ...command(spec), short: spec.short };
}
