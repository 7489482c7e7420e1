/** A tab of Chromium on the site. It notes each script error, and each failed or foreign request. */
import { join } from "node:path";
import type { Browser, Page } from "playwright-core";
import { addressOf } from "../../../site/pages.ts";

/** Only ends a wait that would never end. */
const TIMEOUT_MS = 120_000;

export class Reader {
  readonly problems: string[] = [];
  readonly tab: Page;
  /** The address of the site's first page. */
  readonly url: string;
  readonly width: number;
  readonly #screenshots: string | undefined;
  #subject = "";

  private constructor(tab: Page, url: string, width: number, screenshots: string | undefined) {
    this.tab = tab;
    this.url = url;
    this.width = width;
    this.#screenshots = screenshots;
  }

  static async open(
    browser: Browser,
    url: string,
    width: number,
    screenshots: string | undefined,
  ): Promise<Reader> {
    const context = await browser.newContext({
      viewport: { width, height: 844 },
      hasTouch: width < 768,
      reducedMotion: "reduce",
      permissions: ["clipboard-read", "clipboard-write"],
    });
    context.setDefaultTimeout(TIMEOUT_MS);
    const tab = await context.newPage();
    const reader = new Reader(tab, url, width, screenshots);
    await context.route(
      ({ href }) => !href.startsWith(url),
      (route) => {
        reader.note(`a request leaves the site: ${route.request().url()}`);
        return route.abort();
      },
    );
    tab.on("pageerror", (error) => reader.note(`a script fails: ${error.message}`));
    tab.on("console", (message) => {
      // Chromium also reports each failed request here.
      if (message.type() === "error") reader.note(`${message.text()} ${message.location().url}`);
    });
    return reader;
  }

  note(problem: string): void {
    this.problems.push(`${this.#subject}, ${this.width} pixels: ${problem}`);
  }

  /** Runs a check, and notes its failure. */
  async check(subject: string, run: () => Promise<void>): Promise<void> {
    this.#subject = subject;
    await run().catch((error: Error) => this.note(error.message));
  }

  /** Opens a page by the path of its Markdown, and waits until its scripts have started. */
  async visit(page: string): Promise<void> {
    await this.tab.goto(this.url + addressOf(page));
    await this.tab.waitForFunction("document.querySelector('#app').__vue_app__ !== undefined");
  }

  /** The value of an expression in the page. It is a string, since Node's types have no DOM. */
  read<T>(expression: string): Promise<T> {
    return this.tab.evaluate<T>(expression);
  }

  async screenshot(name: string): Promise<void> {
    if (this.#screenshots === undefined) return;
    const file = `${name.replaceAll("/", "-")}-${this.width}.png`;
    await this.tab.screenshot({ path: join(this.#screenshots, file) });
  }
}
