/**
 * Checks keys against the JSON Schemas of policies, in a thread. In reading order:
 *
 *   validator.ts      starts, limits and replaces the thread; the only code that a member loads
 *   schema-thread.ts  the thread, a bundle of its own with ajv
 *   outline.ts        which keywords are accepted, and where each `$ref` leads
 *   key-schema.ts     follows the segments of a key through a schema
 *   readings.ts       a value as JSON and as text
 *   values.ts         ajv, and its errors in words that repeat no value
 */
export { Validator } from "./validator.ts";
