/** Who the person is. The token stays in `sessionStorage`: a cookie would go to every port of the host. */
import type { SessionInfo, SignedIn, SignIn } from "../../console/api/session-types.ts";
import { getJson, problemOf, send, token } from "./api.ts";
import { Store, useStore } from "./store.ts";

const ITEM = "quord.session";

export type Entry =
  | { readonly kind: "unknown" }
  | { readonly kind: "in"; readonly session: SessionInfo }
  | { readonly kind: "out"; readonly isTeam: boolean };

export const entry = new Store<Entry>({ kind: "unknown" });

let known: SessionInfo | undefined;

/** For components inside the shell, which shows them only with a session. */
export function useSession(): SessionInfo {
  useStore(entry);
  return known!;
}

export function startSession(): void {
  token.set(sessionStorage.getItem(ITEM) ?? undefined);
  token.listen(() => {
    if (token.value !== undefined) return sessionStorage.setItem(ITEM, token.value);
    sessionStorage.removeItem(ITEM);
    if (known !== undefined) entry.set({ kind: "out", isTeam: known.isTeam });
  });
  // A new link in the same tab loads no new page.
  addEventListener("hashchange", () => void refreshSession());
  void refreshSession();
}

/** Trades the code of a link for a token, or asks what the present token stands for. */
export async function refreshSession(): Promise<void> {
  const code = /^#code=(.+)$/.exec(location.hash)?.[1];
  if (code !== undefined) history.replaceState(null, "", location.pathname + location.search);
  try {
    if (
      code !== undefined &&
      (await signIn({ code }).then(
        () => true,
        () => false,
      ))
    )
      return;
    enter(await getJson<SessionInfo>("/api/session"));
  } catch (error) {
    const { status, members } = problemOf(error);
    if (status === 401) entry.set({ kind: "out", isTeam: members["isTeam"] === true });
    else if (entry.value.kind === "unknown") setTimeout(refreshSession, 1000);
  }
}

export async function signIn(body: SignIn): Promise<void> {
  const { token: granted, ...session } = await send<SignedIn>("POST", "/api/session", { body });
  token.set(granted);
  enter(session);
}

export async function signOut(): Promise<void> {
  await send("DELETE", "/api/session").catch(() => {});
  token.set(undefined);
}

function enter(session: SessionInfo): void {
  known = session;
  entry.set({ kind: "in", session });
}
