/** The prefix of a folder of keys: `shop` stands for `shop/`, so that it leaves out `shopping/`. */
export function folderPrefix(prefix: string): string {
  return /[\p{L}\p{N}]$/u.test(prefix) ? `${prefix}/` : prefix;
}
