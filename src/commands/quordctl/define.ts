import {
  badArgs,
  type Command,
  type CommandBody,
  type CommandSpec,
  command,
  EXIT,
  Exit,
  type Flags,
} from "../../common/command-line/index.ts";
import type { Init } from "../../wire/proto/index.ts";
import type { Client, Deadline, Unary } from "../../client/core/index.ts";
import type { Ctl } from "./ctl.ts";

/**
 * Defines a top-level command. Its one-line description is in `commands.ts`, so that the help can
 * list it without loading its code.
 */
export function define<F extends Flags = Record<never, never>>(
  spec: CommandSpec<Ctl, F>,
): CommandBody<Ctl> {
  return command(spec);
}

/** Defines a subcommand, such as `grant` in `lease grant`. */
export function defineSub<F extends Flags = Record<never, never>>(
  spec: CommandSpec<Ctl, F> & { readonly short: string },
): Command<Ctl> {
  return { ...command(spec), short: spec.short };
}

export { badArgs };

/** Refuses flags that are given with an empty value, as from an unset shell variable. */
export function refuseEmpty(ctl: Ctl, flags: Readonly<Record<string, string>>): void {
  for (const [name, value] of Object.entries(flags)) {
    if (value === "" && ctl.given(name)) badArgs(`--${name} is empty`);
  }
}

/** The deadline of a short command: `--command-timeout` from now. */
export async function commandDeadline(ctl: Ctl): Promise<Deadline> {
  const { Deadline } = await import("../../client/core/index.ts");
  ctl.configure();
  return Deadline.in(ctl.flags["command-timeout"]);
}

export interface CallStyle {
  /** Without a deadline the call waits for ever. */
  readonly deadline?: Deadline;
  /** The exit status if the call fails. */
  readonly status?: number;
  /** Makes the error message from the reason. */
  readonly describe?: (reason: string, error: Error) => string;
}

/** Makes one call. Throws `Exit` if the call fails. */
export async function callOrExit<Q, R>(
  client: Client,
  method: Unary<Q, R>,
  request: Init<Q>,
  style: CallStyle = {},
): Promise<R> {
  const { describeError } = await import("../../client/core/index.ts");
  try {
    return await client.call(method, request, style);
  } catch (error) {
    const reason = describeError(error, style.deadline);
    throw new Exit(style.status ?? EXIT.error, style.describe?.(reason, error as Error) ?? reason);
  }
}

/** Runs work that makes several calls. Throws `Exit` if a call fails. */
export async function orExit<T>(work: () => Promise<T>): Promise<T> {
  const { describeError } = await import("../../client/core/index.ts");
  try {
    return await work();
  } catch (error) {
    throw new Exit(EXIT.error, describeError(error));
  }
}
