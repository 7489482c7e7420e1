import { readableText } from "../../../common/base/index.ts";
import { EXIT, Exit } from "../../../common/command-line/index.ts";
import type { StatusError } from "../../../client/core/index.ts";
import type { Ctl } from "../ctl.ts";

/**
 * Throws `Exit` for a dry run that has met a refusal. A missing right to write is only a warning,
 * because a review may run as a user who only reads.
 */
export function failDryRun(ctl: Ctl, refusal: StatusError, message: string): void {
  if (!refusal.is("permissionDenied")) throw new Exit(EXIT.error, message);
  ctl.err(`Warning: for this user, ${readableText(message)}\n`);
}
