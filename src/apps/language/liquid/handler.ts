import type { FilterImplOptions } from "liquidjs";

/** The function of a filter. */
export type Handler = Extract<FilterImplOptions, (...args: never[]) => unknown>;
/** What a filter knows of one use: its context and its token. */
export type Call = ThisParameterType<Handler>;
