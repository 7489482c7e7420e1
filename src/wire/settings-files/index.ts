/**
 * The files of other programs that only `quordctl import` reads: `.properties`, TOML and INI. They
 * stand apart from `key-files`, so that the server and the console do not carry their libraries.
 * docs/reference/quordctl.md describes the formats.
 *
 * `settings-file.ts` chooses among `properties.ts`, `toml.ts` and `ini.ts`.
 */
export { readSettingsFile, type SettingsFormat } from "./settings-file.ts";
