/** Cuts a page into the sections that the search finds. */
import type { Token } from "../markdown.ts";
import { addressOf } from "../pages.ts";
import type { Section } from "./ranking.ts";

/** `question` is what the manual's index says that the page answers. */
export function sectionsOf(page: string, tokens: readonly Token[], question: string): Section[] {
  const sections: Section[] = [];
  const trail: string[] = [];
  for (const [at, token] of tokens.entries()) {
    const previous = tokens[at - 1];
    const section = sections.at(-1);
    if (previous?.type === "heading_open") {
      const level = Number(previous.tag.slice(1));
      trail.length = level - 1;
      sections.push({
        address: addressOf(page) + (level === 1 ? "" : `#${previous.attrGet("id")}`),
        heading: textOf(token),
        trail: trail.filter(Boolean),
        question: level === 1 ? question : "",
        headingCode: codeOf(token),
        code: [],
        lines: [],
      });
      trail.push(textOf(token));
    } else if (token.type === "inline") {
      const isNextCell = /^t[dh]_close$/.test(tokens[at - 2]?.type ?? "");
      section?.lines.push(`${isNextCell ? `${section.lines.pop()} · ` : ""}${textOf(token)}`);
      section?.code.push(...codeOf(token));
    } else if (token.type === "fence" && token.info !== "mermaid") {
      section?.lines.push(...token.content.trim().split("\n"));
    }
  }
  return sections;
}

function textOf({ children }: Token): string {
  const parts = (children ?? []).map(({ type, content }) => {
    if (type === "softbreak") return " ";
    return ["text", "text_special", "code_inline"].includes(type) ? content : "";
  });
  return parts.join("").trim();
}

function codeOf({ children }: Token): string[] {
  return (children ?? [])
    .filter(({ type }) => type === "code_inline")
    .map(({ content }) => content);
}
