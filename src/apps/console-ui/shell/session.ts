/**
 * The user's session. The token is kept in `sessionStorage`: a cookie would go to every port of the
 * host, and `localStorage` to whatever serves this port later. A new tab gets the token from an
 * open one.
 */
import type { Ending, SessionInfo, SignedIn, SignIn } from "../../console/api/session-types.ts";
import {
  dropToken,
  getJson,
  type Problem,
  problemOf,
  send,
  TOKEN_FIELD,
  token,
  tokenEnding,
} from "./api.ts";
import { hasUnsaved } from "./drafts.ts";
import { BASE_PATH, goHome } from "./router.ts";
import { Store, useStore } from "./store.ts";
import { forgetUser } from "./user-state.ts";

/**
 * The token's name in `sessionStorage`. It includes the base path, because one origin may serve the
 * consoles of several clusters.
 */
const ITEM = BASE_PATH === "/" ? "quord.session" : `quord.session${BASE_PATH}`;
/**
 * A tab without a session waits this long for another tab's token before it shows the sign-in. A
 * token that comes later is still accepted.
 */
const OFFER_WAIT_MS = 250;
const RETRY_MS = 1000;
/** Without an answer in this time, a sign-out has failed. */
const SIGN_OUT_MS = 5000;

/** A session that has ended under an open page. */
export interface Interruption {
  readonly ending: Ending | undefined;
  /** Whether the page keeps unsaved changes for the session's user. */
  readonly hasDrafts: boolean;
}

export type Entry =
  | { readonly kind: "unknown" }
  | { readonly kind: "in"; readonly session: SessionInfo }
  | { readonly kind: "out"; readonly isTeam: boolean; readonly interruption?: Interruption }
  /** No sign-in can help: the console or its proxy is unreachable, or misconfigured. */
  | { readonly kind: "blocked"; readonly problem: Problem };

export const entry = new Store<Entry>({ kind: "unknown" });

type TabMessage =
  | { readonly kind: "ask" }
  | { readonly kind: "offer"; readonly token: string }
  | { readonly kind: "sign-out" };

/** A channel between the tabs of this origin. */
const tabs = new BroadcastChannel(ITEM);
const postToTabs: (message: TabMessage) => void = tabs.postMessage.bind(tabs);
/** The latest session, also after its end. */
let known: SessionInfo | undefined;

/**
 * The current session. Call it only in components below `SignedIn`, which renders them only while
 * there is a session.
 */
export function useSession(): SessionInfo {
  useStore(entry);
  return known!;
}

export function startSession(): void {
  token.set(sessionStorage.getItem(ITEM) ?? undefined);
  token.listen(() => {
    if (token.value !== undefined) return sessionStorage.setItem(ITEM, token.value);
    sessionStorage.removeItem(ITEM);
    if (known === undefined) return;
    const interruption = { ending: tokenEnding.value, hasDrafts: hasUnsaved() };
    entry.set({ kind: "out", isTeam: known.isTeam, interruption });
  });
  tabs.addEventListener("message", ({ data }: MessageEvent<TabMessage>) => hearTab(data));
  addEventListener("beforeunload", (event) => {
    const state = entry.value;
    if (state.kind === "out" ? state.interruption?.hasDrafts : hasUnsaved()) event.preventDefault();
  });
  // Opening a new sign-in link in the same tab changes only the hash, and loads no new page.
  addEventListener("hashchange", () => void refreshSession());
  void refreshSession();
}

/** Exchanges the code of a link for a token, or fetches the session of the current token. */
export async function refreshSession(): Promise<void> {
  const code = /^#code=(.+)$/.exec(location.hash)?.[1];
  if (code !== undefined) history.replaceState(null, "", location.pathname + location.search);
  const refusal = code === undefined ? undefined : await signIn({ code }).then(() => {}, problemOf);
  if (refusal?.status === 403) return entry.set({ kind: "blocked", problem: refusal });
  if (code !== undefined && refusal === undefined) return;
  try {
    const session = await getJson<SessionInfo>("/api/session");
    // Another tab may have signed out meanwhile.
    if (token.value !== undefined) enter(session);
  } catch (error) {
    const problem = problemOf(error);
    if (problem.status === 401) return askOtherTabs({ isTeam: problem.members["isTeam"] === true });
    if (known !== undefined) return;
    entry.set({ kind: "blocked", problem });
    setTimeout(refreshSession, RETRY_MS);
  }
}

export async function signIn(body: SignIn): Promise<void> {
  const { token: granted, ...session } = await send<SignedIn>("POST", "/api/session", { body });
  token.set(granted);
  enter(session);
  postToTabs({ kind: "offer", token: granted });
}

/**
 * Ends the session in all tabs. Rejects with `Problem` unless the console confirms that, and the
 * user then stays signed in: a tab that is frozen or closed may still have the valid token.
 */
export async function signOut(): Promise<void> {
  await send("DELETE", "/api/session", { signal: AbortSignal.timeout(SIGN_OUT_MS) });
  postToTabs({ kind: "sign-out" });
  forgetUser();
  goHome();
  dropToken("signed-out");
  entry.set({ kind: "out", isTeam: known!.isTeam });
}

function hearTab(message: TabMessage): void {
  if (message.kind === "offer") return hearOffer(message.token);
  if (token.value === undefined) return;
  if (message.kind === "ask") return postToTabs({ kind: "offer", token: token.value });
  // This tab may have signed in by itself, and so have another token.
  send("DELETE", "/api/session").catch(() => {});
  dropToken("signed-out");
}

/**
 * A hidden tab makes no requests, so its own session may have ended unnoticed. It must then join
 * the new one: it would otherwise show the last user's page, and lead to a second session.
 */
function hearOffer(offered: string): void {
  if (token.value === undefined) void adopt(offered);
  else if (token.value !== offered) void refreshSession();
}

function askOtherTabs({ isTeam }: { isTeam: boolean }): void {
  postToTabs({ kind: "ask" });
  setTimeout(() => {
    if (token.value === undefined && entry.value.kind !== "out") entry.set({ kind: "out", isTeam });
  }, OFFER_WAIT_MS);
}

/**
 * Takes over another tab's token. It is verified first, since a hidden tab may offer one whose
 * session has ended.
 */
async function adopt(offered: string): Promise<void> {
  const headers = { [TOKEN_FIELD]: offered };
  const session = await send<SessionInfo>("GET", "/api/session", { headers }).catch(() => {});
  if (session === undefined || token.value !== undefined) return;
  token.set(offered);
  enter(session);
}

/** Sessions share the state of the page only if this is equal. */
export const ownerOf = ({ user, isReadOnly }: SessionInfo): string =>
  JSON.stringify([user, isReadOnly]);

function enter(session: SessionInfo): void {
  if (known !== undefined && ownerOf(known) !== ownerOf(session)) {
    forgetUser();
    goHome();
  }
  known = session;
  entry.set({ kind: "in", session });
}
