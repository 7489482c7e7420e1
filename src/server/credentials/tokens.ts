import { randomInt } from "node:crypto";
import { fail } from "../../wire/proto/index.ts";
import type { SignedTokenPort, SimpleTokenPort } from "../api/index.ts";

const LETTERS = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";

/** `--auth-token=simple`. Sixteen letters, as in etcd, are 91 random bits. */
export const SIMPLE_TOKENS: SimpleTokenPort = {
  kind: "simple",
  letters: () => Array.from({ length: 16 }, () => LETTERS[randomInt(LETTERS.length)]).join(""),
};

/** `--auth-token=""`: only certificates name users. */
export const NO_TOKENS: SignedTokenPort = {
  kind: "signed",
  isOff: true,
  sign: async () => fail("authFailed"),
  verify: async () => undefined,
};
