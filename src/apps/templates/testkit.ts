/** Values that mean something to a shell, to YAML, to JSON, to nginx or to a page. */
export const TRICKY_TEXTS: readonly string[] = [
  ["", " ", "1.10", "007", "no", "null", "~", "*", "-n", "München", "😀", "__proto__"],
  ["'", '"', "\\", "\\'", '\\"', "\\n", "a\\", "'; echo x; '", "$(echo x)", "`echo x`", "$HOME"],
  ["a: b", "- a", "# a", "&a", "*a", "!!binary a", "{a}", "[a]", "\n---\na", "%YAML", "|"],
  ['"; return 500; #', "a; } server {", "</script>", "a\r\nb: c", "\t", "\n", "\0", "\x1b[2J"],
  ["\x7f", "\x85", "\xa0", "\u2028", "\u2029", "\ufeff", "\ufffe", "\uffff"],
].flat();
