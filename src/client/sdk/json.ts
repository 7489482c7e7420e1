import { isUtf8 } from "node:buffer";
import { bytesToText, parseJsonWith } from "../../common/base/index.ts";
import { CODE } from "../../wire/proto/index.ts";
import { ValidationError } from "./api/errors.ts";
import type { Issue, Schema } from "./api/schema.ts";
import { Ambiguous, checkReadings, pathOf } from "./readings.ts";

/**
 * Like `JSON.parse`, but a number that would lose digits is returned as text. Every number that
 * `JSON.stringify` writes is still read back as that number. Throws SyntaxError.
 */
export function parseJson(text: string): unknown {
  return parseJsonWith(text, ({ value, source, printsSame }) => (printsSame ? value : source));
}

/**
 * Parses JSON for `validate`. A long integer that a number can represent becomes an `Ambiguous`
 * value, so that the schema can take it as a number or as text.
 */
export function parseReadings(text: string): unknown {
  return parseJsonWith(text, ({ value, source, printsSame, isExact, fitsDouble }) => {
    if (printsSame && isExact) return new Ambiguous(value, source);
    return fitsDouble ? new Ambiguous(source, value) : source;
  });
}

/**
 * Decodes UTF-8. Throws `ValidationError` for other encodings, which would decode to wrong text.
 */
export function utf8Of(subject: string, bytes: Uint8Array): string {
  if (isUtf8(bytes)) return bytesToText(bytes);
  throw invalid(subject, [{ message: "the text is not in UTF-8" }]);
}

/** Parses and checks the value of a key. Rejects with `ValidationError`. */
export async function readJson<T>(key: string, text: string, schema?: Schema<T>): Promise<T> {
  let value: unknown;
  try {
    value = schema === undefined ? parseJson(text) : parseReadings(text);
  } catch {
    // The parser's message quotes the value, which may be a secret.
    throw invalid(key, [{ message: "the value is not JSON" }]);
  }
  return schema === undefined ? (value as T) : validate(key, value, schema);
}

export function checkSchema(schema: Schema): void {
  if (typeof schema?.["~standard"]?.validate !== "function") {
    throw new TypeError("the schema must be a Standard Schema, as Zod, Valibot and ArkType make");
  }
}

/** Rejects with `ValidationError`, also if a function within the schema throws. */
export async function validate<T>(subject: string, value: unknown, schema: Schema<T>): Promise<T> {
  checkSchema(schema);
  let verdict;
  try {
    verdict = await checkReadings(value, schema);
  } catch (error) {
    throw invalid(subject, [{ message: String(error) }]);
  }
  if (verdict.issues) throw invalid(subject, verdict.issues);
  return verdict.value as T;
}

export function invalid(subject: string, issues: readonly Issue[]): ValidationError {
  const reasons = Array.from(issues, (issue) => {
    const place = pathOf(issue).map(String).join("/");
    return place === "" ? issue.message : `${place}: ${issue.message}`;
  });
  return new ValidationError(
    `${subject} is invalid: ${reasons.join("; ")}`,
    CODE.invalidArgument,
    issues,
  );
}
