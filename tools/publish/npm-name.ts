/**
 * The name under which npm has the package. If npm refuses "quord", this is the only place to
 * change, for example to "@acme/quord". The checkout's package.json keeps the name "quord".
 */
export const NPM_NAME: string = "quord";

/** A package's name as a part of a URL of the registry. */
export function escapedName(name: string): string {
  return name.replace("/", "%2f");
}

/**
 * What a user gives to `npm install`. Any other name gets the alias "quord", so that imports of
 * `quord/client` work, and the launcher finds the Node.js of a global installation.
 */
export function installSpec(name: string, version: string): string {
  return name === "quord" ? `quord@${version}` : `quord@npm:${name}@${version}`;
}
