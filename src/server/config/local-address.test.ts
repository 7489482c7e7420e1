import assert from "node:assert/strict";
import { test } from "node:test";
import { localAddressIn } from "./local-address.ts";

const among = (...hosts: string[]): string | undefined =>
  localAddressIn(
    hosts.map((host) => `http://${host}:2380`),
    () => {},
  );

test("the local address is the first advertised one that other machines can reach", () => {
  const unsuitable = ["name", "127.0.0.2", "0.0.0.0", "[::]", "[0::1]", "[::ffff:127.0.0.1]"];
  assert.equal(among(...unsuitable), undefined);
  assert.equal(among(...unsuitable, "192.0.2.1", "192.0.2.2"), "192.0.2.1");
  assert.equal(among("[2001:db8:0::1]"), "2001:db8::1");
});
