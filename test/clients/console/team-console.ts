/** A console at which each person signs in with a password. */
import type { Page } from "playwright-core";
import { Caller } from "./caller.ts";
import { passwordOf } from "./data.ts";
import type { Fixture } from "./fixture.ts";
import type { ScenarioContext } from "./scenario.ts";

export function ownTls({ pki }: Fixture): string[] {
  return [`--listen-cert=${pki.path("server.crt")}`, `--listen-key=${pki.path("server.key")}`];
}

export async function teamOf(fixture: Fixture) {
  const process = await fixture.consoleOf(undefined, ...ownTls(fixture));
  return { process, stranger: new Caller(process.origin, fixture.pki.read("ca.crt")) };
}

/** Fills in the page's form, and waits for the first view. */
export async function signIn(page: Page, name: string, password = passwordOf(name)): Promise<void> {
  await page.getByLabel("User").fill(name);
  await page.getByLabel("Password").fill(password);
  await page.keyboard.press("Enter");
  await page.locator(".sidebar").waitFor();
}

/** A tab of a new console, which the caller stops. */
export async function signedIn({ fixture, newTab }: ScenarioContext, name: string, path: string) {
  const team = await teamOf(fixture);
  const tab = await newTab(team.process, { isSignedIn: false });
  await tab.goto(path);
  await signIn(tab.page, name);
  return { ...tab, ...team };
}
