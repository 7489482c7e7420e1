import assert from "node:assert/strict";
import { test } from "node:test";
import { collect } from "./declarations.ts";

const of = (files: Record<string, string>) => collect("index", (module) => files[module]!);

test("an entry point publishes its exports and the types that they name, and nothing else", () => {
  const found = of({
    index: 'export { open, type File, } from "./a/open.ts";',
    "a/open": `import type { Mode } from "../mode.ts";
/** Internal. */
export declare class Cache {
}
export interface File {
    /** Not in the Cache. */
    mode: Promise<Mode>;
}
/** Opens. */
export declare function open(): File;
export declare function open(path: string): File;`,
    mode: "export type Mode = {\n    a: 1;\n} | 2;",
  });
  assert.deepEqual(
    found.map(({ comment, code, isExported }) => [comment + code, isExported]),
    [
      ["/** Opens. */\nfunction open(): File;", true],
      ["function open(path: string): File;", true],
      ["interface File {\n    /** Not in the Cache. */\n    mode: Promise<Mode>;\n}", true],
      ["type Mode = {\n    a: 1;\n} | 2;", false],
    ],
  );
});

test("declarations that cannot stand in one file fail the build", () => {
  const index = 'export type { A } from "./a.ts";\nexport type { B } from "./b.ts";';
  const files = { index, a: "export type A = B;\ntype B = 1;", b: "export type B = 2;" };
  assert.throws(() => of(files), /b and a both publish B/);
  assert.throws(() => of({ index: 'export { a as b } from "./a.ts";', a: "" }), /"a as b"/);
  assert.throws(() => of({ index: 'export declare const a: import("./a.ts").A;' }), /annotation/);
});
