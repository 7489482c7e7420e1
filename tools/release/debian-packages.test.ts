import assert from "node:assert/strict";
import { existsSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { test } from "node:test";
import { Apt, downloadPinned, type IfWithdrawn } from "./debian-packages.ts";
import { sha256, writeTree } from "./system.ts";

const skip = !existsSync("/usr/bin/apt-get") && "needs apt";
const digestOf = (text: string): string => sha256(Buffer.from(text));

/** A repository with the versions 2 and 3 of the package `lib`. Each file holds its version. */
function repository(): Apt {
  const records = ["2", "3"].map((n) =>
    [
      "Package: lib",
      `Version: ${n}`,
      "Architecture: all",
      `Filename: ./${n}.deb`,
      "Size: 1",
      `SHA256: ${digestOf(n)}`,
    ].join("\n"),
  );
  const dir = writeTree({ Packages: `${records.join("\n\n")}\n`, "2.deb": "2", "3.deb": "3" });
  const list = join(dir, "sources.list");
  writeFileSync(list, `deb [trusted=yes] copy:${dir} ./\n`);
  return new Apt("amd64", [`Dir::Etc::SourceList=${list}`, "Dir::Etc::SourceParts=/dev/null"]);
}

test("a pin holds, and only a build for tests replaces a withdrawn version", { skip }, (t) => {
  const warn = t.mock.method(console, "warn", () => {});
  const apt = repository();
  const get = (version: string, contents: string, ifWithdrawn: IfWithdrawn): string =>
    basename(
      downloadPinned(apt, { lib: { version, sha256: digestOf(contents) } }, ifWithdrawn)[0]!,
    );
  assert.equal(get("2", "2", "replace"), "lib_2_all.deb");
  assert.throws(() => get("2", "other", "replace"), /lib=2 has the SHA-256/);
  assert.throws(() => get("1", "1", "fail"), /no longer offers lib=1; .* --renew-pins/);
  assert.equal(get("1", "1", "replace"), "lib_3_all.deb");
  assert.equal(warn.mock.callCount(), 1);
});
