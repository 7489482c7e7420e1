// `import` and `require` give the same objects, and all files of the package can be reached.
import assert from "node:assert/strict";
import { createRequire } from "node:module";

const require = createRequire(import.meta.url);

for (const name of ["quord/client", "quord/testing"]) {
  assert.deepEqual({ ...(await import(name)) }, { ...require(name) });
  for (const [key, value] of Object.entries(require(name))) {
    if (value.prototype instanceof Error) assert.equal(value.name, key);
  }
}
for (const path of ["bin/quord", "dist/quord.cjs"]) assert.ok(require.resolve(`quord/${path}`));
assert.equal(require("quord/package.json").dependencies, undefined);
