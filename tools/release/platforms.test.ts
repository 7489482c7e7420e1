import assert from "node:assert/strict";
import { test } from "node:test";
import { type NpmPackage, pinOf } from "./downloads.ts";
import { PLATFORMS } from "./platforms.ts";

const versionOf = (name: NpmPackage): string => pinOf(name).spec.split("@")[1]!;

test("the blobs for macOS are made by the version of Node.js that will run them", () => {
  const { node, standIn } = PLATFORMS.find((platform) => platform.os === "darwin")!;
  assert.equal(versionOf(standIn), versionOf(node));
});
