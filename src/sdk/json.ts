import { isUtf8 } from "node:buffer";
import { bytesToText } from "../base/index.ts";
import { CODE } from "../proto/index.ts";
import { ValidationError } from "./api/errors.ts";
import type { Issue, Schema } from "./api/schema.ts";

/** Editors on Windows put a byte order mark before JSON. Throws SyntaxError. */
export const parseJson = (text: string): unknown => JSON.parse(text.replace(/^\uFEFF/, ""));

/** Throws `ValidationError` for other encodings, whose text would be silently wrong. */
export function utf8Of(subject: string, bytes: Uint8Array): string {
  if (isUtf8(bytes)) return bytesToText(bytes);
  throw invalid(subject, [{ message: "the text is not in UTF-8" }]);
}

/** Parses and checks the value of a key. Rejects with `ValidationError`. */
export async function readJson<T>(key: string, text: string, schema?: Schema<T>): Promise<T> {
  let value: unknown;
  try {
    value = parseJson(text);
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
    verdict = await schema["~standard"].validate(value);
  } catch (error) {
    throw invalid(subject, [{ message: String(error) }]);
  }
  if (verdict.issues) throw invalid(subject, verdict.issues);
  return verdict.value as T;
}

export function invalid(subject: string, issues: readonly Issue[]): ValidationError {
  const reasons = Array.from(issues, ({ message, path = [] }) => {
    const place = Array.from(path, (step) =>
      String(typeof step === "object" ? step.key : step),
    ).join("/");
    return place === "" ? message : `${place}: ${message}`;
  });
  return new ValidationError(
    `${subject} is invalid: ${reasons.join("; ")}`,
    CODE.invalidArgument,
    issues,
  );
}
