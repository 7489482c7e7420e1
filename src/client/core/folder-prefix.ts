/**
 * Appends `/` to a prefix that ends in a letter or a digit, so that `shop` does not also match
 * `shopping/`. Any other prefix is returned as it is.
 */
export function folderPrefix(prefix: string): string {
  return /[\p{L}\p{N}]$/u.test(prefix) ? `${prefix}/` : prefix;
}
