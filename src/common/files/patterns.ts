import ignore from "ignore";

/** Takes a path within a folder, with slashes between its parts, such as `tls/key.pem`. */
export type PathMatcher = (path: string) => boolean;

/**
 * Matches paths as the lines of a `.gitignore` do: `*.pem` at any depth, `/app.yaml` only at the
 * top, and `tls/` for all files in such a folder. Case counts.
 */
export function matcherOf(patterns: readonly string[]): PathMatcher {
  const rules = ignore({ ignorecase: false, allowRelativePaths: true }).add(patterns);
  return (path) => rules.ignores(path);
}
