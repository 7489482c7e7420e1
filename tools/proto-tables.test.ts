import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { FILE_DESCRIPTORS } from "../src/wire/proto/gen/descriptors.ts";
import { tableSources } from "./proto-tables.ts";

test("the committed tables are those that the descriptors give", () => {
  const descriptors = FILE_DESCRIPTORS.map(({ descriptor }) => Buffer.from(descriptor, "base64"));
  for (const [name, source] of Object.entries(tableSources(descriptors))) {
    const path = `${import.meta.dirname}/../src/wire/proto/gen/${name}`;
    assert.ok(readFileSync(path, "utf8") === source, `${name} is stale: run tools/generate.ts`);
  }
});
