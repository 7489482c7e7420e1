/** What machines store for a rollout: their reports, and the copies of keys. */
import type { Part } from "../part.ts";
import { COPYING_AGENT, REPORTING_PROGRAM } from "../rollouts.ts";
import { storedPart } from "./stored-part.ts";

const ROLLOUT = "quordctl rollout shop/ --min 2 --wait 60s";

/** Writes the two saved reports again and again, which shows that their machines are there. */
const REPLAY = `
for id in 1 2; do curl -fsS localhost:2379/v3/lease/grant -d "{\\"ID\\": $id, \\"TTL\\": 600}"; done
while sleep 0.5; do
  quordctl put rollout-reports/web1/1 --lease 1 < web1.json
  quordctl put rollout-reports/job1/2 --lease 2 < job1.json
done`;

/**
 * The reader's `rollout` judges the reports of machines that still have the release. The reader's
 * agent then takes the release's copy as in force, and reloads nothing.
 */
export const REPORTS: Part = storedPart({
  name: "reports",
  since: "e2c763be",
  accepted: [],
  async write(fixture) {
    fixture.write({ "agent.yaml": COPYING_AGENT, replay: REPLAY });
    await fixture.serve();
    await fixture.run("quordctl put shop/application.yaml 'port: 80'", "quordctl put shop/env/a 1");
    const machines = ["quord agent --config agent.yaml", REPORTING_PROGRAM].map((line) =>
      fixture.spawn(line),
    );
    await fixture.run(
      ROLLOUT,
      ...["web1", "job1"].map(
        (name) =>
          `quordctl get rollout-reports/${name}/ --prefix --print-value-only > ${name}.json`,
      ),
      "rm reloaded",
    );
    for (const machine of machines) await machine.stop();
  },
  async read(fixture) {
    await fixture.serve();
    const replay = fixture.spawn("bash replay");
    await fixture.show(ROLLOUT);
    await replay.stop();
    await fixture.run("quordctl lease revoke 1", "quordctl lease revoke 2");
    fixture.spawn("quord agent --config agent.yaml");
    await fixture.show(
      "quordctl rollout shop/application.yaml --wait 60s",
      "test ! -e reloaded && cat copy",
    );
  },
});
