import { KeyFileError } from "../key-files/index.ts";

/** The file may be valid, but an option is missing or wrong. */
export class OptionError extends KeyFileError {}
