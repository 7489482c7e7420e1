import assert from "node:assert/strict";
import { test } from "node:test";
import { batchesOf, groupsOf } from "./grouping.ts";
import type { TemplateOptions } from "./options.ts";

test("templates fail together only if they share a group's name, or a reload and inputs", () => {
  const table: readonly [groups: string, ...templates: Partial<TemplateOptions>[]][] = [
    ["0 1", { prefix: "shop" }, { prefix: "shop2" }],
    ["01", { prefix: "tls/key" }, { prefix: "tls" }],
    ["0 1", { prefix: "tls" }, { prefix: "tls", reload: ["other"] }],
    ["0 1", { prefix: "tls", reload: undefined }, { prefix: "tls", reload: undefined }],
    ["013 2", { prefix: "a" }, { prefix: "b" }, { prefix: "c" }, { prefix: ["a", "b"] }],
    ["01 2", { files: { a: "/x" } }, { files: { b: "/x" } }, { files: { a: "/y" } }],
    ["01 2", { services: ["api"] }, { services: ["api"] }, { services: ["db"] }],
    ["01 2", { services: ["api"] }, { services: ["*"] }, {}],
    ["0 1", { services: ["api"], prefix: "a" }, { services: ["api"] }],
    ["01 2", { prefix: "a", group: "g" }, { prefix: "b", group: "g" }, { prefix: "a" }],
    ["01", { group: "g", reload: undefined }, { group: "g", reload: undefined }],
  ];
  for (const [wanted, ...templates] of table) {
    const all = templates.map((it, i) => ({
      options: { source: "", target: `${i}`, reload: ["reload"], ...it },
    }));
    const groups = batchesOf(all).flatMap(groupsOf);
    const found = groups.map((group) => group.map(({ options }) => options.target).join(""));
    assert.equal(found.join(" "), wanted, JSON.stringify(templates));
  }
});
