/** Draws the diagrams during the build, so that a mistake in one fails it. Browsers get pictures. */
import { createHash } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { join, posix } from "node:path";
import { flowchart } from "@mermaid-js/diagram-flowchart";
import { sequence } from "@mermaid-js/diagram-sequence";
import { createMermaid } from "@mermaid-js/mermaid-base";
import { STAGE } from "./pages.ts";

/** Mermaid's theme for each theme of the site. */
const THEMES = { light: "neutral", dark: "dark" } as const;

/** A narrow diagram is scaled down less on a phone, so its text stays readable. */
const NARROW = {
  flowchart: { minNodeWidth: 0 },
  sequence: { width: 80, height: 44, actorMargin: 40, diagramMarginX: 8, mirrorActors: false },
} as const;

function fileOf(source: string, theme: string): string {
  return `diagrams/${createHash("sha256").update(source).digest("hex").slice(0, 12)}-${theme}.svg`;
}

/** Writes the pictures that `diagramHtml` names. */
export async function drawDiagram(source: string): Promise<void> {
  const mermaid = createMermaid();
  await mermaid.registerPlugins([flowchart, sequence]);
  mkdirSync(join(STAGE, "diagrams"), { recursive: true });
  for (const [name, theme] of Object.entries(THEMES)) {
    mermaid.initialize({ theme, ...NARROW });
    const { svg } = await mermaid.render("diagram", source);
    writeFileSync(join(STAGE, fileOf(source, name)), withOwnSize(svg));
  }
}

/** Mermaid's pictures fill any width, which would blow up a small diagram. */
function withOwnSize(svg: string): string {
  const [, width, height] = /viewBox="\S+ \S+ (\S+) ([^"]+)"/.exec(svg)!;
  return svg.replace(/<svg[^>]*>/, (tag) =>
    tag
      .replaceAll(/ (?:width|height)="[^"]*"/g, "")
      .replace("<svg", `<svg width="${width}" height="${height}"`),
  );
}

/** The style sheet shows one of the two pictures. Their alternative text is the diagram's source. */
export function diagramHtml(source: string, page: string): string {
  const alt = source.replaceAll(/[&"<>{\n]/g, (sign) => `&#${sign.codePointAt(0)};`);
  const pictures = Object.keys(THEMES).map((name) => {
    const file = posix.relative(posix.dirname(page), fileOf(source, name));
    return `<img class="for-${name}" src="./${file}" alt="${alt}">`;
  });
  return `<figure class="diagram">${pictures.join("")}</figure>\n`;
}
