/**
 * The process behind the console's page. It is a bundle of its own, which `console-loader` finds,
 * so only plain data crosses this entry point. In reading order: `console.ts` opens the port;
 * `site.ts` takes a request past `guard.ts` to the page, to `/v1/` or to `api/`; `access/` decides
 * who is calling, and with which rights; `external-url.ts` allows for a reverse proxy.
 */
export type { Connection } from "./access/connection.ts";
export { type ConsoleOptions, openConsole, type RunningConsole } from "./console.ts";
