import type { TooCostly } from "../../../../console/api/value-types.ts";
import { Problem } from "../../../shell/api.ts";

/** What the page needs to do the work of a request itself. Throws any other error again. */
export function tooCostlyOf(error: unknown): TooCostly {
  const tooCostly = error instanceof Problem && error.members["tooCostly"];
  if (!tooCostly) throw error;
  return tooCostly as TooCostly;
}
