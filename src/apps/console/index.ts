/**
 * The server process of the console. It is a separate bundle, which `console-loader` finds, so only
 * plain data crosses this entry point. In reading order: `console.ts` opens the port; `site.ts`
 * checks a request with `guard.ts` and routes it to the page, to `/v1/` or to `api/`; `access/`
 * decides who is calling, and with which rights; `load/` bounds the requests that work at once;
 * `jobs/` works on whole files and folders in a thread; `external-url.ts` supports a reverse proxy.
 */
export type { Connection } from "./access/connection.ts";
export { type ConsoleOptions, openConsole, type RunningConsole } from "./console.ts";
