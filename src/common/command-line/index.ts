/**
 * The parts of a command line tool: a tree of commands, flags, help texts and exit statuses.
 * Command lines are read, and refused, exactly as by cobra and pflag, the libraries under etcd's
 * tools. No library for Node does the same.
 */
export { calledName, isCalledAsEtcd } from "./called-name.ts";
export {
  badArgs,
  type Command,
  type CommandBody,
  type CommandSpec,
  command,
  EXIT,
  Exit,
  type Failure,
  findCommand,
  flagsOf,
  helpCommand,
  type Invocation,
  lazy,
  nameOf,
  type Path,
  type Program,
  runProgram,
} from "./command.ts";
export { completionCommand } from "./completion.ts";
export { connectionFlags, userOf, variableOf } from "./connection-flags.ts";
export { FieldLines, leaseHex } from "./fields.ts";
export {
  boolFlag,
  durationFlag,
  type Flag,
  FlagSet,
  type Flags,
  type FlagValues,
  flagUsages,
  inputFlag,
  intFlag,
  offering,
  required,
  stringFlag,
  stringsFlag,
  UsageError,
  uintFlag,
  wrap,
} from "./flags.ts";
export { goJson, RawJson } from "./go-json.ts";
export {
  GoTextError,
  parseBool,
  parseDurationMs,
  parseInt64,
  parseUint64,
} from "./go-text.ts";
export { type Io, runIfMain } from "./io.ts";
export { Descriptor, type Output } from "./output.ts";
export {
  ignoredSignals,
  inheritanceOf,
  initOf,
  isExecutable,
  keepBlocking,
  userEnvironment,
} from "./launched.ts";
export { cgroupFolders, kernelText, polledKernelText } from "./limits/cgroups.ts";
export { fitPool, threadLimits } from "./limits/threads.ts";
export { Page } from "./page.ts";
export {
  type Advice,
  adviceText,
  mayRepeatValue,
  withOperands,
  type Severity,
} from "./people/advice.ts";
export { type Colors, colorsOf, hasWriteOut, isPersonReading } from "./people/audience.ts";
export { cutListAdvice } from "./people/cut-list.ts";
export { COMMAND_NAMES, nearestNames, suggestCommands } from "./people/suggestions.ts";
export { type Habits, usageAdvice } from "./people/usage-advice.ts";
export { Progress } from "./progress.ts";
export { argBytes, bytesAsText, rawArgs, rawEnv } from "./raw-args.ts";
export { shellWord } from "./shell-word.ts";
export { columnsOf, type Table } from "./table.ts";
export { usageText } from "./usage.ts";
export { buildText, QUORD_COMMIT, QUORD_VERSION } from "./version.ts";
export { FORMATS, type Format, render, type View } from "./view.ts";
