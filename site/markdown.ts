/** Makes VitePress read Markdown as GitHub does. */
import { posix } from "node:path";
import { slug } from "github-slugger";
import type { MarkdownEnv, MarkdownOptions, MarkdownRenderer } from "vitepress";
import { diagramHtml } from "./diagrams.ts";
import { checkPicture, filesAddress, type Pages, resolveLink } from "./pages.ts";

export type Token = ReturnType<MarkdownRenderer["parse"]>[number];

/** The highlighter has no grammar for these languages, and would warn about each block. */
const UNKNOWN_LANGUAGES: ReadonlySet<string> = new Set(["dnsmasq", "haproxy"]);

export function markdownOptions(pages: Pages): MarkdownOptions {
  return {
    // `<name>` and `{ name }` are text in the manual.
    html: false,
    attrs: { disable: true },
    anchor: { slugify: (title: string) => slug(title) },
    config(md: MarkdownRenderer): void {
      md.core.ruler.disable("emoji");
      md.core.ruler.push("links", ({ tokens, env }) => {
        const from = (env as Partial<MarkdownEnv>).relativePath ?? "";
        for (const { children } of tokens) redirectLinks(children ?? [], from, pages);
        for (const token of tokens.flatMap(({ children }) => children ?? [])) {
          if (token.type === "image") checkPicture(from, token.attrGet("src")!);
        }
      });
      hideBracesFromVue(md);
      keepFlagsWhole(md);
      renderBlocks(md);
    },
  };
}

/** A link to a file that is no page leads to the repository, or becomes text without its address. */
function redirectLinks(tokens: readonly Token[], from: string, pages: Pages): void {
  const files = filesAddress(process.env);
  for (const [at, token] of tokens.entries()) {
    if (token.type !== "link_open") continue;
    const target = resolveLink(from, token.attrGet("href")!, pages);
    if (target === undefined || pages.has(target.path) || target.path === from) continue;
    if (target.pages.length > 0) {
      token.attrSet("href", posix.relative(posix.dirname(from), target.pages[0]!));
    } else if (files !== undefined) {
      token.attrSet("href", `${files}${target.path}${target.anchor}`);
    } else {
      const close = tokens.slice(at).find(({ type }) => type === "link_close")!;
      token.tag = close.tag = "span";
      token.attrs = [["title", `${target.path} in the repository`]];
    }
  }
}

/** Vue would evaluate Liquid's `{{ … }}`. VitePress itself protects only blocks of code. */
function hideBracesFromVue({ renderer: { rules } }: MarkdownRenderer): void {
  for (const name of ["text", "code_inline", "code_block"]) {
    const render = rules[name]!;
    rules[name] = (...args) => render(...args).replaceAll("{", "&#123;");
  }
}

/** A browser would break `--data-dir` at each hyphen. Longer flags must break to fit a phone. */
function keepFlagsWhole({ renderer: { rules } }: MarkdownRenderer): void {
  const render = rules.code_inline!;
  rules.code_inline = (tokens, at, ...rest) => {
    if (/^--\S{1,28}$/.test(tokens[at]!.content)) tokens[at]!.attrSet("class", "whole");
    return render(tokens, at, ...rest);
  };
}

function renderBlocks({ renderer: { rules } }: MarkdownRenderer): void {
  const render = rules.fence!;
  rules.fence = (tokens, at, options, env: MarkdownEnv, self) => {
    const token = tokens[at]!;
    if (token.info === "mermaid") return diagramHtml(token.content, env.relativePath);
    if (UNKNOWN_LANGUAGES.has(token.info)) token.info = "text";
    // In a block of the class `language-sh`, the copy button drops a `>` that begins a line.
    return render(tokens, at, options, env, self).replace('"language-', '"language-exact-');
  };
}
