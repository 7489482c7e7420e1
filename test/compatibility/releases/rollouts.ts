/** A change that reaches machines: copied keys, the machines' reports, and `quordctl rollout`. */
import { Fixture } from "./fixture.ts";
import { onEachBuild, type Part } from "./part.ts";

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
