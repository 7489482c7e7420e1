import assert from "node:assert/strict";
import type { Scenes } from "../scene.ts";

export const scenes: Scenes = {
  "a link opens one session": async ({ stage, kind }) => {
    const { origin, hash } = new URL(await stage.console.link());
    const body = JSON.stringify({ code: hash.replace("#code=", "") });
    const signIn = () => fetch(`${origin}/api/session`, { method: "POST", body });
    const { token, server } = (await (await signIn()).json()) as Record<string, string>;
    assert.equal(server, kind);
    assert.equal((await signIn()).status, 401);
    const url = `${origin}/v1/keys/shop/workers`;
    assert.equal((await fetch(url)).status, 401);
    const headers = { authorization: `Bearer ${token}` };
    assert.equal(await (await fetch(url, { headers })).text(), "8");
  },
};
