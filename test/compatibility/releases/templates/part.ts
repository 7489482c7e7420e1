/** Each file that a release has written from a template is a promise. Its refusals are none. */
import { connect } from "../../../../src/client/sdk/index.ts";
import { startMember } from "../../../lib/processes.ts";
import type { Options, Pair, Part, Results } from "../part.ts";
import { type Build, inputsFor } from "../releases.ts";
import { ACCEPTED } from "./accepted.ts";
import { BINARY, FIXED } from "./fixed.ts";
import { generated } from "./generate.ts";
import { INSTANCES, KEYS, type Sample } from "./inputs.ts";
import { render, type Rendered } from "./render.ts";

export const TEMPLATES: Part = {
  name: "templates",
  since: "41e0e260",
  accepted: ACCEPTED,
  async run(builds, options) {
    const member = await startMember("quord");
    try {
      await fill(member.endpoint);
      const samples = samplesFor(builds.before, options);
      const [before, after] = await Promise.all([
        render(builds.before, member.endpoint, samples),
        render(builds.after, member.endpoint, samples),
      ]);
      return resultsOf(samples, { before, after });
    } finally {
      await member.kill();
    }
  },
};

async function fill(endpoint: string): Promise<void> {
  await using client = connect({ endpoints: endpoint });
  for (const [name, value] of Object.entries(KEYS)) await client.put(`app/${name}`, value);
  for (const it of INSTANCES) await client.put(`services/api/${it.Addr}`, JSON.stringify(it));
}

function samplesFor(release: Build, { seed, isQuick }: Options): Sample[] {
  const count = isQuick ? 100 : 1_000;
  return inputsFor(release, {
    "41e0e260": [...FIXED, ...generated("0.1.0", { seed, count })],
    "645cba7c": generated("0.2.0", { seed, count: count / 2 }),
    "7d46c9a0": generated("0.9.1", { seed, count: count / 10 }),
    "7d836e23": BINARY,
  });
}

/** A result that differs begins with `warned: ` or `refused: ` if the agent has done that. */
function resultsOf(samples: readonly Sample[], all: Pair<readonly Rendered[]>): Pair<Results> {
  const [before, after] = [new Map<string, string>(), new Map<string, string>()];
  for (const [i, { source, ending = "" }] of samples.entries()) {
    const [old, { kind, text }] = [all.before[i]!, all.after[i]!];
    if (old.kind === "refused") continue;
    const name = `${ending} ${source}`.trim();
    before.set(name, old.text);
    after.set(name, kind === "written" || text === old.text ? text : `${kind}: ${text}`);
  }
  return { before, after };
}
