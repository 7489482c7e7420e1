/**
 * A progress record says that a deployment in parts has changed keys directly in a folder, and has
 * not ended. The keys are then a mix of two versions, so a reader keeps what it has. The record of
 * the folder `shop/` is `shop//.quord-progress-1/`: a file record, which is no setting.
 * `client/deploys/parts.ts` has the rule.
 *
 * Its value is the last revision before the deployment's first part, in decimal digits. It must not
 * be empty: an agent of 2.0.0 skips an empty key that ends in a slash, but keeps its whole folder
 * for one with a value.
 */

const PROGRESS = "/.quord-progress-1/";

export function isProgressRecord(key: string): boolean {
  return key.endsWith(`/${PROGRESS}`);
}

/** The key of the record of the folder in which `key` lies. `key` must have a slash. */
export function progressRecordOf(key: string): string {
  return key.slice(0, key.lastIndexOf("/") + 1) + PROGRESS;
}

/** The revision in the value of a progress record; undefined for any other text. */
export function revisionBeforeParts(value: string): number | undefined {
  return /^\d{1,16}$/.test(value) ? Number(value) : undefined;
}
