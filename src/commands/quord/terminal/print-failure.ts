import { systemErrorText } from "../../../common/base/index.ts";
import { Descriptor } from "../../../common/command-line/index.ts";
import { FlagError } from "../../../server/config/index.ts";
import { errorText } from "./audience.ts";
import { explainFailure, type GivenFlags } from "./failures.ts";

/** Tells a person why the start failed. Returns the same exit status as `reportFailure`. */
export function printFailure(error: Error, given: GivenFlags, argv: readonly string[]): number {
  new Descriptor(2).write(errorText(explainFailure(textOf(error), given, argv)));
  return error instanceof FlagError ? error.exitCode : 1;
}

function textOf(error: Error): string {
  if (error instanceof FlagError) {
    const facts = Object.entries(error.fields).map((fact) => fact.join(": "));
    return facts.length === 0 ? error.message : `${error.message} (${facts.join(", ")})`;
  }
  const isBug = error.name !== "Error" || error.message.startsWith("assertion failed");
  return (isBug ? error.stack : undefined) ?? systemErrorText(error);
}
