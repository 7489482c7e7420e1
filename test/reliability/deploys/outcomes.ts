/** The names under which the ends of commands are counted. */
import { lineOf, type Transcript } from "./model.ts";

/** Kinds of failures, by a part of their reasons. */
const FAILURES = {
  "failed: check": /^check/,
  "failed: reload": /^reload/,
  "failed: health at once": /^healthy: has not passed/,
  "failed: health later": /^healthy: no longer/,
  "failed: no evidence": /has not been healthy|hold/,
  "failed: a machine vanished": /no longer reports|has not renewed/,
};

/** A run of many seeds must meet each of these. */
export const OUTCOMES: readonly string[] = [
  ...["deployed", "incomplete", "staged", "undone", "aborted", "halted"].map(
    (it) => `result: ${it}`,
  ),
  "killed",
  "refused",
  "stopped by a change",
  "continued to the end",
  "dropped a machine",
  "deployed in parts",
  "killed between two parts of the keys",
  "finished a half-written stage",
  ...Object.keys(FAILURES),
];

export function outcomesOf(transcript: Transcript, status: number | undefined): string[] {
  const { result } = lineOf(transcript, "result") ?? {};
  const [failure, error] = ["failed", "error"].map((it) => lineOf(transcript, it)?.reason ?? "");
  const has = (event: string): boolean => lineOf(transcript, event) !== undefined;
  const hasParts = has("writing");
  const met = {
    [`result: ${result}`]: result !== undefined,
    killed: status === undefined,
    refused: error !== "" && transcript.lines.length === 1 && !/changed/.test(error!),
    "stopped by a change": /changed meanwhile/.test(error!),
    "continued to the end": transcript.order.kind === "continue" && result === "deployed",
    "deployed in parts": hasParts && result === "deployed",
    "killed between two parts of the keys": hasParts && status === undefined && !has("committed"),
    "finished a half-written stage": lineOf(transcript, "plan")?.isHalfWritten && has("committed"),
    "dropped a machine": lineOf(transcript, "dropped") !== undefined,
  };
  return [
    ...Object.keys(met).filter((name) => met[name]),
    ...Object.entries(FAILURES).flatMap(([name, part]) => (part.test(failure!) ? [name] : [])),
  ];
}
