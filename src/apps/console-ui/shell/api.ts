/** Requests to the console's process, and hooks that load with them. */
import { useCallback, useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import type { Ending, NoSession } from "../../console/api/session-types.ts";
import { href, type Params } from "./bytes.ts";
import { Store, useStore, visibility } from "./store.ts";
import { forThisUser } from "./user-state.ts";
import { inOwnWords } from "./wording.ts";

/** Why a request has failed (RFC 9457). The status is 0 if the console's process gave no answer. */
export class Problem extends Error {
  readonly status: number;
  /** All fields of the problem's JSON body. */
  readonly members: Readonly<Record<string, unknown>>;

  constructor(status: number, detail: string, members: Problem["members"] = {}) {
    super(detail);
    this.status = status;
    this.members = members;
  }

  /** Whether the console or the cluster is unreachable or busy, so that a retry may succeed. */
  get isTransient(): boolean {
    return [0, 429, 503, 504].includes(this.status);
  }

  /** Whether a write may have happened, and only its answer was lost. */
  get isUncertain(): boolean {
    return this.status === 0 || this.status === 504;
  }
}

export function problemOf(error: unknown): Problem {
  if (error instanceof Problem) return error;
  return new Problem(500, error instanceof Error ? error.message : String(error));
}

/**
 * A 401 for this request means a refused code or password, and does not end the current session.
 */
const SIGN_IN = "POST/api/session";
export const TOKEN_FIELD = "Quord-Session";

/** The token of the session. */
export const token = new Store<string | undefined>(undefined);
/** Why the last token was dropped; undefined if the console did not know it. */
export const tokenEnding = new Store<Ending | undefined>(undefined);
/**
 * Whether the console's process or the cluster is unreachable; undefined if both answer. A failed
 * request sets it, and the banner's probe sets or clears it.
 */
export const lost = new Store<"console" | "cluster" | undefined>(undefined);

export interface RequestOptions {
  readonly params?: Params;
  /** Bytes and texts are sent as they are, anything else as JSON. */
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal | undefined;
}

export function dropToken(ending: Ending | undefined): void {
  tokenEnding.set(ending);
  token.set(undefined);
}

/**
 * Resolves with a response of status 2xx or 304. Rejects with `Problem`, unless it is aborted. It
 * never settles if the user signs out meanwhile.
 */
export function request(
  method: string,
  path: string,
  options: RequestOptions = {},
): Promise<Response> {
  return forThisUser(exchange(method, path, options));
}

async function exchange(method: string, path: string, options: RequestOptions): Promise<Response> {
  const { params, body, signal = null } = options;
  const isRaw = body === undefined || typeof body === "string" || body instanceof Uint8Array;
  const sentToken = token.value;
  const headers = {
    [TOKEN_FIELD]: sentToken ?? "none",
    ...(!isRaw && { "Content-Type": "application/json" }),
    ...options.headers,
  };
  const content = (isRaw ? (body ?? null) : JSON.stringify(body)) as BodyInit | null;
  const response = await fetch(href(path, params), {
    method,
    headers,
    body: content,
    signal,
  }).catch(() => {
    signal?.throwIfAborted();
    lost.set("console");
    throw new Problem(0, "The console's process does not answer.");
  });
  if (response.ok || response.status === 304) return response;
  if (!response.headers.get("Content-Type")?.includes("problem+json")) throw proxyProblem(response);
  const members = (await response.json().catch(() => ({}))) as { status?: number; detail?: string };
  const { status = response.status, detail = `status ${status}` } = members;
  if (status === 401 && token.value === sentToken && method + path !== SIGN_IN)
    dropToken((members as Partial<NoSession>).ending);
  if (status === 503) lost.set("cluster");
  throw new Problem(status, inOwnWords(detail), members);
}

/**
 * The problem for an error response that is not JSON. The console's own errors are all JSON, so
 * this one comes from a proxy, and its status says nothing about keys or the session.
 */
function proxyProblem({ status }: Response): Problem {
  if ([502, 503, 504].includes(status)) {
    lost.set("console");
    return new Problem(
      0,
      `The proxy gets no answer from the console's process (status ${status}).`,
    );
  }
  if (status === 414 || status === 431)
    return new Problem(status, "The key is too long for a URL.");
  const advice =
    status === 413
      ? "Let it pass larger bodies, in nginx with client_max_body_size 10m."
      : "It must pass on all requests below the console's path.";
  return new Problem(502, `A proxy has refused the request with the status ${status}. ${advice}`);
}

/**
 * Fetches JSON with a GET. If there are no `params`, `path` may have a query of its own, as the
 * `next` URL of a page has.
 */
export function getJson<T>(path: string, params: Params = {}, signal?: AbortSignal): Promise<T> {
  return send<T>("GET", path, { params, signal });
}

/** Resolves with the JSON of the answer. */
export async function send<T = unknown>(
  method: string,
  path: string,
  options: RequestOptions = {},
): Promise<T> {
  const response = await request(method, path, options);
  return (response.status === 204 ? undefined : await forThisUser(response.json())) as T;
}

export function saveFile(content: Blob, fileName: string): void {
  const url = URL.createObjectURL(content);
  Object.assign(document.createElement("a"), { href: url, download: fileName }).click();
  setTimeout(() => URL.revokeObjectURL(url), 60_000);
}

export interface Load<T> {
  /**
   * The last answer for the current dependencies. It is kept during a reload, and after a transient
   * failure.
   */
  readonly data: T | undefined;
  readonly problem: Problem | undefined;
  readonly isLoading: boolean;
  /** Loads again. If a load is running, one more follows it. */
  readonly reload: () => void;
}

type Loader<T> = (signal: AbortSignal) => Promise<T>;

const RETRY_MS = 2000;

/** Loads when a dependency changes, and retries for as long as the failure is transient. */
export function useLoad<T>(load: Loader<T>, dependencies: readonly unknown[]): Load<T> {
  const latest = useRef(load);
  latest.current = load;
  // `subject` gets a new identity whenever the dependencies change, so it identifies their state.
  const subject = useCallback(() => {}, dependencies);
  const [state, setState] = useState<{
    subject?: unknown;
    data?: T;
    problem?: Problem;
    isLoading?: boolean;
  }>({});
  const start = useRef(() => {});
  // A plain effect would hold the request back until the next frame is painted.
  useLayoutEffect(() => {
    const abort = new AbortController();
    const { signal } = abort;
    let data: T | undefined;
    let wanted = 0;
    const run = async () => {
      if (signal.aborted || ++wanted > 1) return;
      setState((old) => (old.subject === subject ? { ...old, isLoading: true } : old));
      let problem: Problem | undefined;
      try {
        data = await latest.current(signal);
      } catch (error) {
        problem = problemOf(error);
        if (!problem.isTransient) data = undefined;
      }
      if (signal.aborted) return;
      setState({ subject, ...(data !== undefined && { data }), ...(problem && { problem }) });
      const isWantedAgain = wanted > 1;
      wanted = 0;
      if (isWantedAgain) void run();
    };
    start.current = () => void run();
    start.current();
    return () => abort.abort();
  }, [subject]);
  const reload = useCallback(() => start.current(), []);
  const {
    data,
    problem,
    isLoading = false,
  } = state.subject === subject ? state : { data: undefined, problem: undefined, isLoading: true };
  useTimer(reload, problem?.isTransient === true && !isLoading ? RETRY_MS : undefined);
  return { data, problem, isLoading, reload };
}

/** As `useLoad`, but loads again `everyMs` after each answer. It pauses while the tab is hidden. */
export function usePoll<T>(
  load: Loader<T>,
  dependencies: readonly unknown[],
  everyMs: number,
): Load<T> {
  const result = useLoad(load, dependencies);
  useTimer(result.reload, result.isLoading ? undefined : everyMs);
  useEffect(() => visibility.listen(() => visibility.value && result.reload()), []);
  return result;
}

/** Calls `tick` every `everyMs`, if that is a number and somebody can see the tab. */
export function useTimer(tick: () => void, everyMs: number | undefined): void {
  const isVisible = useStore(visibility);
  const latest = useRef(tick);
  latest.current = tick;
  useEffect(() => {
    if (everyMs === undefined || !isVisible) return undefined;
    const timer = setInterval(() => latest.current(), everyMs);
    return () => clearInterval(timer);
  }, [everyMs, isVisible]);
}

export interface Action<A extends unknown[]> {
  /**
   * Runs the action. It never rejects: a failure appears in `problem`. It does nothing while an
   * earlier run is in progress.
   */
  readonly run: (...args: A) => Promise<void>;
  readonly isBusy: boolean;
  readonly problem: Problem | undefined;
}

/** Wraps the asynchronous action of a button, and tracks whether it is running or has failed. */
export function useAction<A extends unknown[]>(act: (...args: A) => Promise<unknown>): Action<A> {
  const [state, setState] = useState<Problem | "busy" | undefined>(undefined);
  const run = async (...args: A) => {
    if (state === "busy") return;
    setState("busy");
    setState(await act(...args).then(() => undefined, problemOf));
  };
  return { run, isBusy: state === "busy", problem: state === "busy" ? undefined : state };
}
