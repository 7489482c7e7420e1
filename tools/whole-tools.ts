/** The bundle with all commands of both tools. Each function runs one of the tools. */
export const quordctl = (): void => void import("../src/commands/quordctl/main.ts");
export const quordutl = (): void => void import("../src/commands/quordutl/main.ts");
