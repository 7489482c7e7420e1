/**
 * The language of templates: values become the bytes of a file, or an error with its place. It
 * reads no file, key or variable itself: a `Snapshot` has all its inputs.
 *
 * Read `template.ts` first, and `variables.ts` for what a template sees. In `liquid/`, `liquid.ts`
 * sets up Liquid, and `renderer.ts` writes a value only if it is a plain word, a result of a filter
 * of `quoting.ts`, or the template's own text (`trust.ts`).
 */
export { ALL_SERVICES } from "./mistakes.ts";
export { withoutSecrets } from "./secrets.ts";
export { Template } from "./template.ts";
export type { Listed, Mounted, Snapshot, Texts } from "./variables.ts";
