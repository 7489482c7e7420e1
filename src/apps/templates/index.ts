/**
 * Templates: keys of one revision and healthy instances become a file, which is checked, replaced
 * atomically, and followed by a reload. Whatever fails, the old file stays.
 *
 * Read `options.ts` first, then `keeper.ts`, which follows `inputs.ts`, renders `template.ts` and
 * replaces `target.ts`. `language.ts` and `renderer.ts` set up Liquid; `quoting.ts` and
 * `places/check.ts` keep values from becoming code, and `kept.ts` follows them through variables.
 */
export type { Sources } from "./inputs.ts";
export { type RunningTemplate, startTemplate } from "./keeper.ts";
export { type OnceOptions, type Rendered, renderOnce } from "./once.ts";
export { type LoadedTemplate, loadTemplate, type TemplateOptions } from "./options.ts";
