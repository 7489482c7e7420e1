import assert from "node:assert/strict";
import { test } from "node:test";
import { runInNewContext } from "node:vm";
import { plainFields } from "./plain-fields.ts";

const SOURCE = `
class Empty extends Error {}
class Base {
  #count = 1;
  get #twice() {
    return 2 * this.#count;
  }
  *#all() {
    yield this?.#twice;
  }
  base() {
    return "#count " + [...this.#all()];
  }
}
class Derived extends Base {
  #count = 5;
  both() {
    return this.base() + " " + this.#count;
  }
}
new Derived().both();`;

test("classes with plain names do the same, also if a base class has the same private name", () => {
  const plain = plainFields(SOURCE, "consensus/raft/raft.ts");
  assert.deepEqual(plain.match(/.#/g), ['"#']);
  assert.equal(runInNewContext(plain), "#count 2 5");
  assert.equal(plain.split("\n").length, SOURCE.split("\n").length);
});

test("modules with credentials keep their private names", () => {
  for (const file of ["state/auth/users.ts", "server/api/access/logins.ts", "wire/tls/keys.ts"]) {
    assert.equal(plainFields(SOURCE, file), SOURCE);
  }
});
