/**
 * The URL holds the state of the page. A plain `<a href={href(…)}>` navigates without a page load.
 */
import { useLayoutEffect } from "preact/hooks";
import { bytesToAnyText } from "../../../common/base/index.ts";
import { href, type Params, parseQuery } from "./bytes.ts";
import { Store, useStore } from "./store.ts";

export { href };

/** The path below which the browser finds the console. All scripts lie in its `assets/`. */
export const BASE_PATH = new URL("..", import.meta.url).pathname;

export interface Route {
  /** The path without `BASE_PATH`, such as `/keys`. */
  readonly path: string;
  /** Returns the same array while the parameter is unchanged, so it can be a hook's dependency. */
  bytes(name: string): Uint8Array | undefined;
  text(name: string): string | undefined;
  /** Undefined unless the parameter is a whole number. */
  number(name: string): number | undefined;
  /** The URL of this route with some parameters changed, or removed by `undefined`. */
  with(changes: Params): string;
}

enterBasePath();

let params = new Map<string, Uint8Array>();
let shownUrl = "";
const current = new Store(readRoute());
/** Each guard decides, possibly by asking the user, whether the page may navigate to a URL. */
const guards = new Set<(url: URL) => boolean>();

export const useRoute = (): Route => useStore(current);

/**
 * Shows `target`, a URL from `href` or from a link, without a page load. Does nothing if that URL
 * is shown already, or if the user chooses to keep unsaved changes.
 */
export function navigate(target: string, { replace = false } = {}): void {
  const { pathname, search } = new URL(target, location.href);
  const url = pathname + search;
  if (url === shownUrl || !mayLeave(url)) return;
  history[replace ? "replaceState" : "pushState"](null, "", url);
  current.set(readRoute());
}

/**
 * While `hasChanges`, asks before the tab closes, or the path, `key`, `rev` or one of the
 * parameters `more` changes.
 */
export function useLeaveGuard(hasChanges: boolean, more: readonly string[] = []): void {
  useLayoutEffect(() => {
    if (!hasChanges) return undefined;
    const place = ({ pathname, search }: URL | Location) => {
      const query = parseQuery(search);
      const names = ["key", "rev", ...more];
      return href(pathname, Object.fromEntries(names.map((name) => [name, query.get(name)])));
    };
    const here = place(location);
    const guard = (url: URL) => place(url) === here || confirm("Discard your unsaved changes?");
    guards.add(guard);
    return () => void guards.delete(guard);
  }, [hasChanges]);
}

export const hasLeaveGuard = (): boolean => guards.size > 0;

/** Shows the first page without asking. The present URL may name keys, or have a search. */
export function goHome(): void {
  guards.clear();
  navigate(href("/keys"), { replace: true });
}

export function followLinks(): void {
  addEventListener("popstate", () => {
    if (mayLeave(location.href)) current.set(readRoute());
    else history.pushState(null, "", shownUrl);
  });
  addEventListener("click", (event) => {
    const link = (event.target as Element).closest("a");
    const isPlain = !(event.metaKey || event.ctrlKey || event.shiftKey || event.altKey);
    if (link === null || !isPlain || event.defaultPrevented) return;
    if (link.origin !== location.origin || link.hasAttribute("download")) return;
    event.preventDefault();
    navigate(link.pathname + link.search);
  });
}

/**
 * Moves the URL below `BASE_PATH`, which relative URLs need. The page may have been opened without
 * the final slash, or directly instead of through the proxy.
 */
function enterBasePath(): void {
  const { pathname, search, hash } = location;
  if (pathname.startsWith(BASE_PATH)) return;
  const view = `${pathname}/` === BASE_PATH ? "" : pathname.slice(1);
  history.replaceState(null, "", BASE_PATH + view + search + hash);
}

function mayLeave(url: string): boolean {
  return [...guards].every((guard) => guard(new URL(url, location.href)));
}

function readRoute(): Route {
  const path = location.pathname.slice(BASE_PATH.length - 1);
  const query = parseQuery(location.search);
  for (const [name, bytes] of query) {
    const before = params.get(name);
    if (before?.join() === bytes.join()) query.set(name, before);
  }
  params = query;
  shownUrl = location.pathname + location.search;
  const text = (name: string) => (query.has(name) ? bytesToAnyText(query.get(name)!) : undefined);
  return {
    path,
    text,
    bytes: (name) => query.get(name),
    number: (name) => (/^\d{1,15}$/.test(text(name) ?? "") ? Number(text(name)) : undefined),
    with: (changes) => href(path, { ...Object.fromEntries(query), ...changes }),
  };
}
