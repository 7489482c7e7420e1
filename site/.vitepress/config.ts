import { join } from "node:path";
import { defineConfig } from "vitepress";
import { markdownOptions } from "../markdown.ts";
import { navigationOf } from "../navigation.ts";
import { readPages, SITE, STAGE } from "../pages.ts";

const pages = readPages();
const base = process.env["QUORD_SITE_BASE"] ?? "/";

export default defineConfig({
  title: "quord",
  description: "A strongly consistent key-value store that is compatible with etcd",
  lang: "en",
  base,
  srcDir: STAGE,
  cacheDir: join(STAGE, ".cache"),
  head: [["link", { rel: "icon", href: `${base}icon.svg` }]],
  // Without this, each page would contain the whole sidebar a second time, as data.
  metaChunk: true,
  ignoreDeadLinks: "localhostLinks",
  markdown: markdownOptions(pages),
  transformHtml: (html, file) =>
    file.endsWith(".zh-CN.html") ? html.replace('lang="en"', 'lang="zh-CN"') : html,
  themeConfig: {
    logo: { src: "/icon.svg", alt: "" },
    nav: [
      { text: "All pages", link: "/docs/README.html" },
      { text: "In an outage", link: "/docs/guides/symptoms.html" },
      { text: "简体中文", link: "/README.zh-CN.html" },
    ],
    sidebar: navigationOf(pages).map(({ text, items }) => ({
      text,
      collapsed: true,
      items: items.map(({ text, link }) => ({ text, link })),
    })),
    outline: [2, 3],
  },
  vite: {
    resolve: {
      alias: [
        {
          find: /^.*\/VPNavBarSearch\.vue$/,
          replacement: join(SITE, ".vitepress/theme/SearchBox.vue"),
        },
      ],
    },
  },
});
