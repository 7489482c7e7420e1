/** Finds the command's own credentials in a file by its content, so that a copy is found too. */
import { existsSync, realpathSync } from "node:fs";
import { dirname } from "node:path";
import type { Ctl } from "../../ctl.ts";

/** A shorter password, such as `postgres`, may be a word of any file. */
const TELLING_CHARS_MIN = 12;
const PEM_BLOCK = /-----BEGIN [A-Z ]+-----([^-]+)-----END [A-Z ]+-----/g;
/** As in a `.env`, a shell script, or the YAML of a pipeline. */
const SECRET_VARIABLE = /ETCDCTL_(?:USER|PASSWORD|AUTH_JWT_TOKEN)\b.*/g;

export interface Credentials {
  /** The lines of base64 of each private key. Copies may differ in indentation and line ends. */
  readonly keys: readonly (readonly string[])[];
  /** The password, `user:password`, and the token. */
  readonly words: readonly string[];
  /** It is no secret, so a list of trusted certificates may have it. */
  readonly certificate?: string | undefined;
  /** The absolute path of `--certs`, which may also have the key of the authority. */
  readonly folder?: string | undefined;
}

/** `whole`: the file is there for the credentials. `part`: the file has other content as well. */
export type Finding = "none" | "whole" | "part";

/** From flags and variables. It may ask for the password. Throws `Exit`. */
export async function credentialsOf(ctl: Ctl): Promise<Credentials> {
  const { credentials, tls } = await ctl.connection();
  const { username, password, token } = credentials;
  const words = [password, password && `${username}:${password}`, token];
  const { key = "", certificate } = tls?.current() ?? {};
  const { certs } = ctl.flags;
  return {
    keys: privateKeysIn(key),
    certificate: certificate?.trim(),
    folder: existsSync(certs) ? realpathSync.native(certs) : undefined,
    words: words.map((word) => word?.trim() ?? "").filter((word) => word !== ""),
  };
}

/** `text` is in the format PEM. */
export function privateKeysIn(text: string): Credentials["keys"] {
  const blocks = [...text.matchAll(PEM_BLOCK)].filter(([block]) => block.includes("PRIVATE KEY-"));
  return blocks.map(([, body]) => body!.trim().split(/\s+/));
}

/** `real` is the file's absolute path, without links. */
export function findCredentials(credentials: Credentials, real: string, file: Buffer): Finding {
  const { keys, words, certificate, folder } = credentials;
  if (real.endsWith(".key") && dirname(real) === folder) return "whole";
  if (certificate && file.includes(certificate) && file.toString().trim() === certificate)
    return "whole";
  const hasKey = keys.some((lines) => lines.every((line) => file.includes(line)));
  const found = words.filter((word) => file.includes(word));
  if (!hasKey && found.length === 0) return "none";
  const text = file.toString().trim();
  if (hasKey) return text.replaceAll(PEM_BLOCK, "").trim() === "" ? "whole" : "part";
  const variables = text.match(SECRET_VARIABLE) ?? [];
  const isSet = (word: string): boolean => variables.some((line) => endsIn(line, word));
  if (found.includes(text) || found.some(isSet)) return "whole";
  return found.some((word) => word.length >= TELLING_CHARS_MIN) ? "part" : "none";
}

/** Whether a line such as `ETCDCTL_USER="ci:secret"` has `word` as its value's end. */
function endsIn(line: string, word: string): boolean {
  for (let at = line.indexOf(word, 1); at > 0; at = line.indexOf(word, at + 1)) {
    const after = line[at + word.length] ?? " ";
    if (/[=:\s"']/.test(line[at - 1]!) && /["'\s]/.test(after)) return true;
  }
  return false;
}
