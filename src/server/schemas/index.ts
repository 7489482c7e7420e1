/**
 * Checks keys against the JSON Schemas of policies, in a thread. In reading order:
 *
 *   validator.ts      starts, limits and replaces the thread; the only code that a member loads
 *   schema-thread.ts  the thread, a bundle of its own with ajv
 *   drafts.ts         which draft a schema has
 *   outline.ts        which keywords are accepted; `references.ts` finds where each `$ref` leads
 *   patterns.ts       regular expressions of JavaScript and of Go
 *   key-schema.ts     follows the segments of a key through a schema
 *   files.ts          a value that is a settings file, with `parse`
 *   readings.ts       a value as JSON and as text
 *   values.ts         ajv, and its errors in words that repeat no value
 *   keywords.ts       the keywords that replace ajv's, with the arithmetic of `numbers.ts`
 */
export { Validator } from "./validator.ts";
