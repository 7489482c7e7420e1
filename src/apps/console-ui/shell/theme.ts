/** Light or dark: as the system is, until the person chooses. */
import { Store } from "./store.ts";

const ITEM = "quord.theme";
const systemIsDark = matchMedia("(prefers-color-scheme: dark)");

export const isDark = new Store(false);

export function applyTheme(): void {
  const chosen = localStorage.getItem(ITEM);
  isDark.set(chosen === null ? systemIsDark.matches : chosen === "dark");
  document.documentElement.dataset["theme"] = chosen ?? "system";
}

export function switchTheme(): void {
  if (isDark.value !== systemIsDark.matches) localStorage.removeItem(ITEM);
  else localStorage.setItem(ITEM, isDark.value ? "light" : "dark");
  applyTheme();
}

systemIsDark.addEventListener("change", applyTheme);
