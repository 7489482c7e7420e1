import type { Route } from "./request.ts";

/**
 * What only the console needs, by method and path; `/v1/` has the rest, and `/api/session` belongs
 * to the door. `--read-only` serves only GET, so a GET must change nothing.
 */
export const ROUTES: Readonly<
  Record<`${"GET" | "POST" | "PUT" | "DELETE"} /api/${string}`, Route>
> = {};
