/** Masks secrets in a message, and also their parts: quoting splits them, and messages cut them. */
export function withoutSecrets(output: string, secrets: readonly string[]): string {
  const parts = [...secrets, ...(secrets.join(" ").match(/[\p{L}\w+/.-]{4,}/gu) ?? [])];
  for (const part of parts.sort((a, b) => b.length - a.length))
    output = output.replaceAll(part, "…");
  return output.replace(/[\p{L}\d]{4,}/gu, (word) => (secrets.join().includes(word) ? "…" : word));
}
