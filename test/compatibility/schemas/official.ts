/**
 * `node test/compatibility/schemas/official.ts FOLDER`: runs five drafts of a checkout of
 * github.com/json-schema-org/JSON-Schema-Test-Suite, and fails for any wrong answer.
 */
import { join } from "node:path";
import { runOfficialSuite } from "../../../src/server/schemas/testkit.ts";

const DRAFTS = {
  draft4: "draft-04",
  draft6: "draft-06",
  draft7: "draft-07",
  "draft2019-09": "draft/2019-09",
  "draft2020-12": "draft/2020-12",
};

const [folder = "."] = process.argv.slice(2);
for (const [name, path] of Object.entries(DRAFTS)) {
  const tests = join(folder, "tests", name);
  const result = runOfficialSuite(tests, `https://json-schema.org/${path}/schema`);
  console.log(
    result.right === 0 ? `there are no tests in ${tests}` : `${name} ${JSON.stringify(result)}`,
  );
  if (result.wrong.length > 0 || result.right === 0) process.exitCode = 1;
}
