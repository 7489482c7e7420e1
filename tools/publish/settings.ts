/** Names and logins, from the environment. None has a default, so no upload goes astray. */
import { QUORD_VERSION } from "../../src/common/command-line/version.ts";

export const TAG: string = `v${QUORD_VERSION}`;

const URL_FORM = { pattern: /^https:\/\/[\w.:/-]+$/, form: "an https URL without a login" };
const WORD_FORM = { pattern: /^[!-~]+$/, form: "one word" };

/** GitHub Actions sets the first eight by itself. */
const VARIABLES = {
  ACTIONS_ID_TOKEN_REQUEST_URL: WORD_FORM,
  ACTIONS_ID_TOKEN_REQUEST_TOKEN: WORD_FORM,
  GITHUB_REF: WORD_FORM,
  GITHUB_SHA: WORD_FORM,
  GITHUB_REPOSITORY: { pattern: /^[\w.-]+\/[\w.-]+$/, form: "OWNER/NAME" },
  GITHUB_SERVER_URL: URL_FORM,
  GITHUB_API_URL: URL_FORM,
  GITHUB_ACTOR: WORD_FORM,
  GITHUB_TOKEN: WORD_FORM,
  // Clients take a name with neither a dot nor a port for a user of Docker Hub.
  OCI_REGISTRY: { pattern: /^[\w-]+[.:][\w.:-]+$/, form: "a host with a dot or a port" },
  NPM_REGISTRY: URL_FORM,
  NPM_TOKEN: WORD_FORM,
} as const;

const TOKENS: readonly string[] = ["GITHUB_TOKEN", "NPM_TOKEN"];

/** A variable's value; a URL has no final slash. The error for a bad value does not show it. */
export function setting(name: keyof typeof VARIABLES): string {
  const value = process.env[name];
  const rule = VARIABLES[name];
  if (!value) throw new Error(`${name} is not set`);
  if (!rule.pattern.test(value)) throw new Error(`${name} must be ${rule.form}`);
  return rule === URL_FORM ? value.replace(/\/$/, "") : value;
}

export interface Names {
  /** The URL of the repository's page. */
  readonly source: string;
  /** Repositories in the OCI registry, with its host and without a tag. */
  readonly image: string;
  readonly chart: string;
}

export function readNames(): Names {
  const repository = setting("GITHUB_REPOSITORY");
  const image = `${setting("OCI_REGISTRY")}/${repository.toLowerCase()}`;
  const source = `${setting("GITHUB_SERVER_URL")}/${repository}`;
  return { source, image, chart: `${image}/charts/quord` };
}

/** The login for the OCI registry, in the encoding of HTTP's basic authentication. */
export function ociLogin(): string {
  return btoa(`${setting("GITHUB_ACTOR")}:${setting("GITHUB_TOKEN")}`);
}

/** The environment for npm and skopeo. Each finds its own login, and no other, in a file. */
export function toolEnvironment(): NodeJS.ProcessEnv {
  const isKept = (name: string): boolean => !TOKENS.includes(name) && !/^npm_/i.test(name);
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => isKept(name)));
}

/** A server may quote a token in its answer. */
export function withoutTokens(text: string): string {
  const tokens = TOKENS.flatMap((name) => process.env[name] || []);
  return tokens.reduce((rest, token) => rest.replaceAll(token, "***"), text);
}
