/** What a scenario gets, and what makes it fail besides its own assertions. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import type { AxeResults } from "axe-core";
import type { BrowserContext, Page } from "playwright-core";
import type { Client } from "../../../src/client/sdk/index.ts";
import type { Kind } from "../../lib/binaries.ts";
import type { ConsoleProcess } from "./process.ts";
import type { Fixture } from "./fixture.ts";

const AXE = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");
const WAIT_MS = Number(process.env["QUORD_SCENARIO_WAIT_MS"] ?? 45_000);
const WIDE = { width: 1280, height: 800 };
const NARROW = { width: 390, height: 800 };
/** Without motion no spinner costs CPU time, and axe sees no color that is halfway to another. */
const CONTEXT = { viewport: WIDE, ignoreHTTPSErrors: true, reducedMotion: "reduce" } as const;

/** A tab of the browser. Its methods do not use `this`, so they may be destructured. */
export interface Tab {
  readonly page: Page;
  /** Loads a path such as `/keys?prefix=shop/`. */
  goto(path: string): Promise<void>;
  /** Fails if axe finds something serious or critical. */
  expectAccessible(): Promise<void>;
  /**
   * With `--screenshots`, writes NAME-light.png, NAME-dark.png and, unless it `keepsSize`,
   * NAME-narrow.png.
   */
  screenshot(name: string, options?: { readonly keepsSize: boolean }): Promise<void>;
}

/**
 * The tab is signed in as root, and blank until `goto`. Scenarios share the cluster and its data.
 */
export interface ScenarioContext extends Tab {
  /** A client that is signed in as root. */
  readonly client: Client;
  readonly kind: Kind;
  readonly fixture: Fixture;
  /** Another person's tab: at the fixture's console, or one of `fixture.consoleOf`. */
  newTab(at?: ConsoleProcess, options?: { readonly isSignedIn: boolean }): Promise<Tab>;
}

/**
 * Scenarios, by the claim that each one tests. A file of `scenarios/` exports them as `scenarios`,
 * or as `browserScenarios` if they do not depend on the kind of server: those run with one kind
 * only.
 */
export type Scenarios = Readonly<Record<string, (context: ScenarioContext) => Promise<void>>>;

/** Rejects if the scenario does, or if a page has thrown an error or broken its content policy. */
export async function play(
  scenario: Scenarios[string],
  fixture: Fixture,
  folder: string | undefined,
): Promise<void> {
  const contexts: BrowserContext[] = [];
  const errors: string[] = [];
  const newTab: ScenarioContext["newTab"] = async (at = fixture.console, options) => {
    const context = await fixture.browser.newContext(CONTEXT);
    contexts.push(context);
    context.setDefaultTimeout(WAIT_MS);
    context.on("weberror", (error) => errors.push(error.error().stack ?? String(error.error())));
    context.on("console", (message) => {
      const isOurs = message.page()?.url().startsWith(at.origin);
      const isViolation = /Content Security Policy|Trusted ?(Type|HTML|Script)/i.test(
        message.text(),
      );
      if (isOurs && isViolation) errors.push(message.text());
    });
    const page = await context.newPage();
    let isSignedIn = options?.isSignedIn === false;
    const goto = async (path: string): Promise<void> => {
      // The first navigation carries the sign-in code of a link.
      const code = isSignedIn ? "" : new URL(await at.link()).hash;
      const answered = code && page.waitForResponse((each) => each.request().method() === "POST");
      isSignedIn = true;
      await Promise.all([
        page.goto(at.origin + path + code),
        answered && answered.then((each) => each.finished()),
      ]);
    };
    const stem = (name: string) => join(folder!, fixture.kind === "etcd" ? `etcd-${name}` : name);
    const screenshot: Tab["screenshot"] = async (name, size) =>
      folder ? photograph(page, stem(name), size?.keepsSize) : undefined;
    return { page, goto, screenshot, expectAccessible: () => expectAccessible(page) };
  };
  try {
    await scenario({
      ...(await newTab()),
      client: fixture.client,
      kind: fixture.kind,
      fixture,
      newTab,
    });
  } catch (error) {
    if (folder) await contexts[0]?.pages()[0]?.screenshot({ path: join(folder, "failed.png") });
    errors.unshift((error as Error).stack ?? String(error));
    const pages = contexts.flatMap((context) => context.pages());
    errors.push(...(await Promise.all(pages.map(messagesOf))));
  } finally {
    await Promise.all(contexts.map((context) => context.close()));
  }
  if (errors.length > 0) throw new Error(errors.join("\n"));
}

/** A page's URL and the messages that it shows, which often have the reason of a failure. */
async function messagesOf(page: Page): Promise<string> {
  const messages = page.locator("[role=alert], [role=status], .state").allInnerTexts();
  return `${page.url()} says ${JSON.stringify((await messages.catch(() => [])).filter(Boolean))}`;
}

async function expectAccessible(page: Page): Promise<void> {
  // What the debugger evaluates is not bound by the content policy.
  if (await page.evaluate("window.axe === undefined")) await page.evaluate(AXE);
  const violations = await page.evaluate<AxeResults["violations"]>(
    `axe.run({ resultTypes: ["violations"], preload: false }).then((all) => all.violations)`,
  );
  const serious = violations
    .filter(({ impact }) => impact === "serious" || impact === "critical")
    .flatMap(({ id, nodes }) => nodes.map((node) => `${id}: ${node.html}\n${node.failureSummary}`));
  assert.ok(serious.length === 0, `axe at ${page.url()}:\n${serious.slice(0, 5).join("\n")}`);
}

async function photograph(page: Page, stem: string, keepsSize = false): Promise<void> {
  const take = (look: string) =>
    page.screenshot({ path: `${stem}-${look}.png`, animations: "disabled" });
  await take("light");
  await page.emulateMedia({ colorScheme: "dark" });
  await take("dark");
  await page.emulateMedia({ colorScheme: "light" });
  if (keepsSize) return;
  await page.setViewportSize(NARROW);
  await take("narrow");
  await page.setViewportSize(WIDE);
}
