import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT } from "../../test/lib/binaries.ts";
import { sbomText } from "./sbom.ts";

const { components } = JSON.parse(sbomText("24.1.2")) as {
  components: { name: string; version: string; purl: string; cpe?: string }[];
};
const [node, ...libraries] = components;

test("the bill of materials names Node.js as vulnerability databases do", () => {
  assert.equal(node!.cpe, "cpe:2.3:a:nodejs:node.js:24.1.2:*:*:*:*:*:*:*");
});

test("the bill of materials has exactly the libraries whose licenses are shipped", () => {
  const files = libraries.map(({ name }) => `${name.replace("@", "").replace("/", "-")}.LICENSE`);
  assert.deepEqual(files.toSorted(), globSync("*.LICENSE", { cwd: join(ROOT, "dist") }).toSorted());
});

test("each library has its locked version, and a package URL with an escaped scope", () => {
  const { packages } = JSON.parse(readFileSync(join(ROOT, "package-lock.json"), "utf8"));
  const locked = (name: string): string => packages[`node_modules/${name}`].version;
  for (const { name, version } of libraries) assert.equal(version, locked(name), name);
  const view = libraries.find(({ name }) => name === "@codemirror/view");
  assert.equal(view?.purl, `pkg:npm/%40codemirror/view@${locked("@codemirror/view")}`);
});
