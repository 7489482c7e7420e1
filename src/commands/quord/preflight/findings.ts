import { systemErrorText } from "../../../common/base/index.ts";
import { Logger } from "../../../common/observe/index.ts";
import { FlagError } from "../../../server/config/index.ts";

/**
 * One result of a check. A `stop` has to be fixed before the move to quord; a `note` is worth
 * reading.
 */
export interface Finding {
  readonly level: "ok" | "note" | "stop";
  readonly text: string;
}

export const ok = (text: string): Finding => ({ level: "ok", text });
export const note = (text: string): Finding => ({ level: "note", text });
export const stop = (text: string): Finding => ({ level: "stop", text });

export const isStop = ({ level }: Finding): boolean => level === "stop";

/** A logger that writes nothing, for start-up steps whose errors say all that the report needs. */
export const SILENT = new Logger({ level: "fatal", sinks: [] });

/**
 * Turns an error that would end the member's start into findings of the level `stop`, one for each
 * line of its message.
 */
export function stopsOf(error: unknown): Finding[] {
  const details = error instanceof FlagError ? Object.values(error.fields) : [];
  return [systemErrorText(error as Error), ...details].join(": ").split("\n").map(stop);
}
