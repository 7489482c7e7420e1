import {
  bytesToAnyText,
  isFileRecord,
  quoteBytes,
  withoutFolderMarkers,
  withoutLineEnd,
} from "../../common/base/index.ts";
import { type Entry, refuseKey } from "./entry.ts";

/**
 * Variables by which the writer of a key could run code, or redirect or read a program's traffic.
 * No such list is complete: a caller who distrusts the writers should allow only the names that it
 * needs.
 */
const DANGEROUS = [
  // The loader and the C library.
  "LD_* DYLD_* GLIBC_TUNABLES MALLOC_* GCONV_PATH LOCPATH NLSPATH HOSTALIASES RES_OPTIONS",
  // Where programs and their settings are found, and programs that others start.
  "PATH HOME TMPDIR XDG_* SHELL EDITOR VISUAL PAGER MANPAGER BROWSER LESSOPEN LESSCLOSE",
  "GIT_SSH* GIT_CONFIG* GIT_EXEC_PATH GIT_EXTERNAL_DIFF GIT_PROXY_COMMAND GIT_DIR GIT_EDITOR",
  "GIT_PAGER GIT_ASKPASS SSH_ASKPASS SUDO_ASKPASS KUBECONFIG",
  // Shells.
  "ENV BASH* SHELLOPTS ZDOTDIR FPATH CDPATH IFS PWD PS0 PS1 PS2 PS3 PS4 PROMPT PROMPT_COMMAND",
  "RPROMPT RPROMPT2 RPS1 RPS2 PROMPT2 PROMPT3 PROMPT4 SPROMPT MAILPATH HISTFILE HISTFILESIZE",
  "FCEDIT MODULE_PATH NULLCMD READNULLCMD STTY",
  // Numeric shell variables. bash and zsh evaluate what is assigned to them, including commands.
  "HISTCMD HISTSIZE SAVEHIST MAILCHECK OPTIND RANDOM SRANDOM SECONDS UID EUID GID EGID PPID",
  "COLUMNS LINES LINENO SHLVL ERRNO FUNCNEST KEYTIMEOUT LISTMAX TRY_BLOCK_* ZLE_*",
  // Runtimes.
  "NODE_OPTIONS NODE_PATH NPM_CONFIG_* PYTHONPATH PYTHONHOME PYTHONSTARTUP PYTHONWARNINGS",
  "PYTHONUSERBASE PYTHONBREAKPOINT PYTHONINSPECT PERL5* PERLLIB RUBYOPT RUBYLIB GEM_HOME GEM_PATH",
  "BUNDLE_GEMFILE JAVA_TOOL_OPTIONS JAVA_OPTS JAVA_HOME _JAVA_OPTIONS JDK_JAVA_OPTIONS CLASSPATH",
  "DOTNET_STARTUP_HOOKS CORECLR_* PHPRC PHP_INI_SCAN_DIR LUA_INIT* LUA_PATH LUA_CPATH GOFLAGS",
  "ERL_FLAGS ERL_AFLAGS ERL_ZFLAGS",
  // Certificate trust, proxies and endpoints.
  "OPENSSL_* SSL_CERT_* SSLKEYLOGFILE CURL_CA_BUNDLE REQUESTS_CA_BUNDLE NODE_EXTRA_CA_CERTS",
  "NODE_TLS_REJECT_UNAUTHORIZED HTTP_PROXY HTTPS_PROXY ALL_PROXY QUORD_* ETCDCTL_*",
].flatMap((line) => line.split(" "));

/** On other systems these names are harmless, and may be ordinary settings. */
const DANGEROUS_ON_WINDOWS = [
  "COMSPEC PATHEXT SYSTEMROOT SYSTEMDRIVE WINDIR PROGRAMFILES PROGRAMDATA PSMODULEPATH",
  "USERPROFILE HOMEDRIVE HOMEPATH APPDATA LOCALAPPDATA TEMP TMP COR_* COMPLUS_*",
].flatMap((line) => line.split(" "));

const ADVICE_FOR_PROPERTIES =
  "for such names, use run --for spring, run --for quarkus, or export --format properties";

/** Which keys become variables, and under which names. */
export interface Naming {
  /**
   * The names of the variables to make. One that ends in `*` matches every name with that prefix.
   * Keys with other names are left out. Default: all.
   */
  readonly allowed?: readonly string[];
  /** Keeps the case of the key. Without this, all letters become capitals. */
  readonly keepsCase?: boolean;
  /** Makes `_` of each character that a variable cannot have, and not only of `/`, `-` and `.`. */
  readonly replacesAll?: boolean;
  /** Also refuses the names that are dangerous only on Windows. */
  readonly isForWindows?: boolean;
}

export interface Variable {
  /** Letters, digits and underscores. */
  readonly name: string;
  /** A value of one line has no line end here. */
  readonly value: string;
  readonly entry: Entry;
}

/** `db/max-size` becomes `DB_MAX_SIZE`. As for `watchConfig`, empty parts of a key do not count. */
export function variableName(key: string, { keepsCase, replacesAll }: Naming = {}): string {
  const name = replacesAll
    ? key.replaceAll(/\W/g, "_")
    : key.split("/").filter(Boolean).join("_").replaceAll(/[.-]/g, "_");
  return keepsCase ? name : name.replaceAll(/[a-z]+/g, (letters) => letters.toUpperCase());
}

/**
 * Whether a key such as `TF_VAR_region` is the name of a variable already, whose program does not
 * find it in capitals.
 */
export function hasOwnSpelling(key: string): boolean {
  return /^[A-Z][A-Z\d]*_\w*$/.test(key) && /[a-z]/.test(key);
}

/**
 * Turns keys into variables. A dangerous name such as `PATH` or `http_proxy` must be listed exactly
 * in `allowed`. Throws `KeyFileError` if it is not, if two keys get the same name, or if a key or a
 * value is not valid for a variable. An empty key that may be a folder marker is left out instead,
 * and so is each file record.
 */
export function variablesOf(all: readonly Entry[], naming: Naming = {}): Variable[] {
  const variables = new Map<string, Variable>();
  // The slash stands for the prefix, whose own key has the empty name.
  const keyOf = ({ name }: Entry): string => `/${bytesToAnyText(name)}`;
  const nameOf = ({ name }: Entry): string => variableName(bytesToAnyText(name), naming);
  const entries = all.filter((entry) => !isFileRecord(keyOf(entry)));
  const settings = new Set(withoutFolderMarkers(entries, keyOf, ({ value }) => value.length === 0));
  const taken = new Set(Array.from(settings, nameOf));
  for (const entry of entries) {
    const name = nameOf(entry);
    if (!isAllowed(name, naming)) continue;
    const problem = nameProblem(name, naming);
    if (!settings.has(entry) && (problem || taken.has(name) || variables.has(name))) continue;
    if (problem) refuseKey(entry, problem);
    const other = variables.get(name)?.entry.name;
    if (other !== undefined) refuseKey(entry, `and the key ${quoteBytes(other)} both set ${name}`);
    const value = withoutLineEnd(bytesToAnyText(entry.value));
    if (value.includes("\0"))
      refuseKey(entry, "has a NUL byte in its value, which ends a variable");
    if (!value.isWellFormed()) refuseKey(entry, "has a value that is not UTF-8");
    variables.set(name, { name, value, entry });
  }
  return [...variables.values()];
}

export function isAllowed(name: string, { allowed = ["*"] }: Naming): boolean {
  return matches(allowed, name);
}

function nameProblem(name: string, { allowed = [], isForWindows }: Naming): string | undefined {
  if (!/^[A-Za-z_]\w*$/.test(name)) {
    const advice = /[["%*$]/.test(name) ? `; ${ADVICE_FOR_PROPERTIES}` : "";
    return `makes no variable: it may have letters, _ - . / and, not first, digits${advice}`;
  }
  const dangerous = isForWindows ? [...DANGEROUS, ...DANGEROUS_ON_WINDOWS] : DANGEROUS;
  if (matches(dangerous, name.toUpperCase()) && !allowed.includes(name))
    return `would set ${name}, which can take over a program and is not allowed`;
  return undefined;
}

function matches(patterns: readonly string[], name: string): boolean {
  return patterns.some((one) =>
    one.endsWith("*") ? name.startsWith(one.slice(0, -1)) : name === one,
  );
}
