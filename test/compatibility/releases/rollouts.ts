/** A change that reaches machines: copied keys, the machines' reports, and `quordctl rollout`. */
import assert from "node:assert/strict";
import { Fixture } from "./fixture.ts";
import { onEachBuild, type Part, type Results } from "./part.ts";
import { type Build, buildOf } from "./releases.ts";

/** The agent of one machine. It copies one key into the file `copy`, unless the value is "bad". */
export const COPYING_AGENT = `
machine: web1
templates:
  - key: shop/application.yaml
    target: copy
    check: [sh, -c, "! grep -q bad $0", "{file}"]
    reload: [cp, copy, reloaded]
    report: true
`;

/**
 * A second machine, whose program gets the keys of a prefix as variables. The program ends with
 * `quordctl`, because a fixture that has killed a process waits for the end of its output.
 */
export const REPORTING_PROGRAM =
  "quordctl run --env shop/env/ --restart --report --machine job1 -- sh -c 'while kill -0 $PPID; do sleep 0.2; done'";

/** Waits until a report has this text. A machine's report follows its files with a delay. */
export const untilReported = (text: string): string =>
  `until quordctl get rollout-reports/ --prefix | grep '${text}' > /dev/null; do sleep 0.2; done`;

const reportOf = (machine: string): string =>
  `quordctl get rollout-reports/${machine}/ --prefix --print-value-only | sed s,$PWD,.,`;

/** Records the output of `rollout` and its status, without the path of the fixture's folder. */
const rollout = (args: string): string =>
  `{ quordctl rollout ${args} || echo status $?; } | sed s,$PWD,.,`;

export const ROLLOUTS: Part = {
  name: "rollouts",
  since: "e2c763be",
  accepted: [],
  run: onEachBuild(async (build) => {
    await using fixture = new Fixture(build);
    fixture.write({ "agent.yaml": COPYING_AGENT });
    await fixture.serve();
    await fixture.run(
      "printf 'port: 80 # {{ web }}\\r\\n\\377' | quordctl put shop/application.yaml",
      "quordctl put shop/env/port 80",
    );
    fixture.spawn("quord agent --config agent.yaml");
    fixture.spawn(REPORTING_PROGRAM);
    await fixture.show(
      rollout("shop/ --min 2 --wait 60s"),
      rollout("shop/application.yaml --wait 60s -w json"),
      "od -c copy && cmp copy reloaded",
      reportOf("web1"),
      reportOf("job1"),
      rollout("shop/env/ --min 2 > /dev/null"),
    );
    await fixture.run("quordctl put shop/application.yaml bad", untilReported("Failure"));
    await fixture.show(rollout("shop/application.yaml"), "od -c copy");
    return fixture.results.masked(/\.lease$/);
  }),
};

const KEY = "shop/application.yaml";
const DEPLOY = `quordctl deploy ${KEY} --yes --hold 0s`;

/** Today's agent tries a staged file, and the `rollout` of a build gives its verdict. */
async function verdictsOnStage(today: Build, { quordctl }: Build): Promise<Results> {
  await using fixture = new Fixture(today);
  fixture.write({ "agent.yaml": `${COPYING_AGENT}    stages: true\n`, "new.yaml": "port: 81\n" });
  await fixture.serve();
  await fixture.run(`quordctl put ${KEY} 'port: 80'`);
  fixture.spawn("quord agent --config agent.yaml");
  const note = async (when: string, isCurrent: boolean): Promise<void> => {
    const { code, stdout } = await fixture.attempt(
      `${quordctl} rollout ${KEY} --wait ${isCurrent ? 60 : 0}s`,
    );
    // Both builds could be wrong in the same way, so a comparison is not enough.
    assert.match(stdout, isCurrent ? /^web1 +current / : /^web1 +(behind|staged) /, when);
    assert.equal(code === 0, isCurrent, when);
    fixture.results.add(when, `status ${code}`);
  };
  await note("before a stage", true);
  await fixture.run(`${DEPLOY} new.yaml --machines web1`, "cmp copy new.yaml");
  await note("with a staged file", false);
  await fixture.run(`quordctl deploy ${KEY} --abort --yes`);
  await note("after an abort", true);
  await fixture.run(`${DEPLOY} new.yaml`);
  await note("after a deployment", true);
  return fixture.results;
}

/** A script that waits with a release's `rollout` must not take a staged file for the key's. */
export const STAGED_ROLLOUTS: Part = {
  name: "staged-rollouts",
  since: "e2c763be",
  accepted: [],
  run: onEachBuild((build) => verdictsOnStage(buildOf("today"), build)),
};
