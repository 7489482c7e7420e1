/**
 * Templates: the keys of one revision and the healthy instances are rendered into a file, which is
 * checked, replaced atomically, and followed by a reload. After any failure, the old file stays.
 *
 * Read `options.ts` first, then `runner.ts`, which follows `inputs.ts` for the templates with one
 * reload (`batch.ts`). Each `group.ts` among them renders `template.ts` and replaces the files of
 * `target.ts`. `staged-key.ts` chooses between a key and its staged file, `health.ts` waits for the
 * program after a change, `claim.ts` notices a second agent with the same file, and `reports.ts`
 * says which keys are in force. In `language/`, `liquid.ts` sets up Liquid, and `renderer.ts` writes
 * a value only if it is a plain word, a result of a filter of `quoting.ts`, or the template's own
 * text (`trust.ts`).
 */
export { batchesOf } from "./grouping.ts";
export type { HealthCheck, Unhealthy } from "./health.ts";
export type { Sources } from "./inputs.ts";
export { type RunningTemplate, startTemplates } from "./runner.ts";
export { ALL_SERVICES } from "./mistakes.ts";
export { type OnceOptions, renderOnce } from "./once.ts";
export { type LoadedTemplate, loadTemplate, type TemplateOptions } from "./options.ts";
