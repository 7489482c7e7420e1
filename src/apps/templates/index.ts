/**
 * Templates: the keys of one revision and the healthy instances are rendered into a file, which is
 * checked, replaced atomically, and followed by a reload. After any failure, the old file stays.
 *
 * Read `options.ts` first, then `runner.ts`, which follows `inputs.ts` for the entries with one
 * reload (`batch.ts`). `stages.ts` lays staged values over those inputs. Each `group.ts` makes the
 * `contents.ts` of its entries, which the module `targets` puts on the disk. The module `programs`
 * then drains, reloads and checks. `entry.ts` is the runner's record of one entry, and `reports.ts`
 * names the states of an entry, and what its report says in each.
 */
export { batchesOf } from "./grouping.ts";
export type { Sources } from "./inputs.ts";
export { type RunningTemplate, startTemplates } from "./runner.ts";
export { type OnceOptions, renderOnce } from "./once.ts";
export { type LoadedTemplate, loadTemplate, type TemplateOptions } from "./options.ts";
