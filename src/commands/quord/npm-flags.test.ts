import assert from "node:assert/strict";
import { test } from "node:test";
import { npmFlagAdvice } from "./npm-flags.ts";

const START = { npm_lifecycle_event: "start", npm_lifecycle_script: "exec bin/quord" };

test("a flag that npm has kept gets the command that passes it on", () => {
  const env = { ...START, npm_config_data_dir: "true" };
  assert.match(npmFlagAdvice(env)!, /: npm start -- --data-dir /);
  assert.match(
    npmFlagAdvice({ ...env, npm_lifecycle_event: "db" })!,
    /: npm run db -- --data-dir /,
  );
});

test("npm's own settings, and a script that reads the variable, get no advice", () => {
  const own = { npm_config_cache: "/c", npm_config_proxy: "p", npm_config_loglevel: "silent" };
  assert.equal(npmFlagAdvice({ ...START, ...own }), undefined);
  const reads = { npm_lifecycle_script: "quord --name=$npm_config_name", npm_config_name: "a" };
  assert.equal(npmFlagAdvice({ ...START, ...reads }), undefined);
});
