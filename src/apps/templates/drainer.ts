export type { Drainer } from "../programs/index.ts";
