/** Processes that follow a members file: which steps each state has. */
import { listOf, memberOf } from "../../../../src/state/member-list/testkit.ts";
import { type Budget, canPay, type Model, type Step, subsetsOf } from "../search.ts";
import { cached, intern, numberOf } from "../values.ts";
import { violationBy, violationIn } from "./invariants.ts";
import { type Action, foundedBy, round } from "./round.ts";
import type { Event, MembersFileStory } from "./stories.ts";
import {
  clusterOf,
  emptied,
  hasQuorum,
  memberIn,
  type Process,
  runs,
  serving,
  withPresence,
  type World,
} from "./world.ts";

/** The first process draws the ids from 100 on, the second those from 200 on, and so on. */
const IDS_PER_PROCESS = 100n;

export function membersFileModel(story: MembersFileStory): Model<World> {
  return {
    first: firstWorld(story),
    keyOf: ({ processes, clusters }) => [...processes, ...clusters].map(numberOf).join(),
    stepsFrom: (world, left) =>
      world.processes.flatMap((process) => {
        const actions = [
          ...cached(ownActions, process, () => [...actionsOnDisk(process, story)].map(interned)),
          ...actionsOfRaft(process, world, left),
          ...(canPay(left, ["delays"]) ? earlyAnswers(process, world) : []),
        ];
        const steps = actions.map((action) => stepOf(world, process, action));
        return steps.concat(roundsOf(process, world, story));
      }),
  };
}

const ownActions = new Map<Process, Action[]>();
const rounds = new Map<string, Action>();

const interned = (action: Action): Action => ({ ...action, process: intern(action.process) });

const peersOf = ({ report }: Process, { processes }: World): Process[] =>
  processes.filter((peer) => peer.report.name !== report.name);

/** A round with each set of peers. So any of them can be down or cut off, at no cost. */
function roundsOf(process: Process, world: World, story: MembersFileStory): Step<World>[] {
  const cluster = clusterOf(process, world);
  const peers = peersOf(process, world);
  const isOutdated = process.heard.some((one) => peers.every(({ report }) => report !== one));
  const more: Event[] = isOutdated ? ["outdated answer"] : [];
  const steps: Step<World>[] = [];
  for (const reached of subsetsOf(peers)) {
    const group = [process, ...reached];
    const key = `${group.map(numberOf)} ${cluster && numberOf(cluster)}`;
    const action = cached(rounds, key, () => {
      const done = round(process, reached, cluster);
      return interned({
        ...done,
        text: `reaches [${reached.map(({ id }) => id)}] and ${done.text}`,
      });
    });
    if (action.process === process && action.event === undefined) continue;
    const step = stepOf(world, process, action);
    const violation = step.violation ?? violationBy(action, group, world, story);
    steps.push({ ...step, events: [...step.events, ...more], violation });
  }
  return steps;
}

function* earlyAnswers(process: Process, world: World): Generator<Action> {
  for (const { id, report } of peersOf(process, world)) {
    if (process.heard.some(({ name }) => name === report.name)) continue;
    const heard = [...process.heard, report].toSorted((a, b) => numberOf(a) - numberOf(b));
    yield { text: `hears ${id} early in a round`, process: { ...process, heard }, cost: "delays" };
  }
}

function* actionsOnDisk(process: Process, { files }: MembersFileStory): Generator<Action> {
  const { report, version } = process;
  const file = files[version]!;
  if (report.list.length < file.length) yield reading(process, file, version);
  else yield { ...reading(process, file.slice(0, -1), version), cost: "partialFiles" };
  if (version + 1 < files.length) yield reading(process, files[version + 1]!, version + 1);
  yield { text: "loses its disk", process: emptied(process), cost: "lostDisks" };
  if (report.state !== "member") return;
  const { clusterId } = report;
  const damaged = withPresence(process, { state: "damaged", clusterId, wantsReplacement: true });
  yield { text: "finds its data damaged", process: damaged, cost: "damagedDisks" };
}

function reading(process: Process, names: string, version: number): Action {
  const report = intern({ ...process.report, list: listOf(names) });
  return { text: `reads the list ${names}`, process: { ...process, report, version } };
}

/** A member's view stays as it is until one of these. So a deposed leader goes on claiming to lead. */
function* actionsOfRaft(process: Process, world: World, left: Budget): Generator<Action> {
  const { id, report, heard } = process;
  const cluster = clusterOf(process, world);
  if (cluster === undefined || report.state !== "member") return;
  const hasLeader = runs(cluster.leader, cluster, world.processes);
  if (hasLeader) yield { text: "catches up", process: { ...serving(process, cluster), heard } };
  if (hasLeader && (cluster.leader === id || !canPay(left, ["elections"]))) return;
  if (memberIn(cluster, id)?.isLearner !== false || !hasQuorum(cluster, world.processes)) return;
  const next = { ...cluster, leader: id };
  const elected = { ...serving(process, next), heard };
  // Only the election that deposes a running leader is a fault.
  yield {
    text: "is elected",
    process: elected,
    cluster: next,
    ...(hasLeader && { cost: "elections" }),
  };
}

function stepOf(world: World, actor: Process, action: Action): Step<World> {
  const { text, process, cluster, cost, event } = action;
  const processes = world.processes.map((one) => (one === actor ? intern(process) : one));
  let { clusters } = world;
  if (cluster !== undefined) {
    const at = clusters.findIndex(({ id }) => id === cluster.id);
    if (at < 0) clusters = [...clusters, intern(cluster)];
    else if (event !== "founding") clusters = clusters.with(at, intern(cluster));
  }
  const state = { processes, clusters };
  return {
    state,
    text: `${actor.report.name} (${actor.id}) ${text}`,
    costs: cost === undefined ? [] : [cost],
    events: event === undefined ? [] : [event],
    violation: cluster && violationIn(state),
  };
}

function firstWorld({ processes: names, files, isFounded }: MembersFileStory): World {
  const list = listOf(files[0]!);
  const processes = [...names].map((name, at): Process => {
    const id = BigInt(at + 1) * IDS_PER_PROCESS;
    const report = intern({ name, list, processId: id, state: "empty" as const, id, founders: [] });
    return intern({ report, id, version: 0, heard: [] });
  });
  if (!isFounded) return { processes, clusters: [] };
  const founders = processes.filter(({ report }) => files[0]!.includes(report.name));
  const members = founders.map(({ id, report }) => memberOf(report.name, { id }));
  const cluster = intern({ ...foundedBy(members), leader: founders[0]!.id });
  return {
    processes: processes.map((one) => (founders.includes(one) ? serving(one, cluster) : one)),
    clusters: [cluster],
  };
}
