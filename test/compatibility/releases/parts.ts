import type { Part } from "./part.ts";

export const PARTS: readonly Part[] = [];
