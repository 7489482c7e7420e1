import { urlProblem } from "../../../common/base/index.ts";
import {
  boolFlag,
  durationFlag,
  EXIT,
  Exit,
  GoTextError,
  parseUint64,
  stringFlag,
  type Table,
  uintFlag,
} from "../../../common/command-line/index.ts";
import { api, type Schema } from "../../../wire/proto/index.ts";
import type { Ctl } from "../ctl.ts";
import { badArgs, callOrExit, commandDeadline, define, defineSub } from "../define.ts";
import type { AnswerLines } from "../printers/fields.ts";
import { type AnswerView, messageView } from "../printers/view.ts";
import { consistencyFlag, isSerializable } from "./get.ts";

type MembersAnswer = Pick<api.MemberListResponse, "header" | "members">;

const add = defineSub({
  use: "add <memberName> [options]",
  short: "Add a member to the cluster",
  long: `
Prints the variables that the new server has to be started with. Until that
server runs, it counts as a member that is down: a cluster of one then accepts
no writes. A learner has no vote, so the cluster goes on; promote the learner
once it runs.`,
  example: "quordctl member add m2 --learner --peer-urls=http://127.0.0.1:2382",
  flags: {
    "peer-urls": stringFlag("where other members reach the new one; commas between URLs"),
    learner: boolFlag("add the member without a vote"),
  },
  run: async ({ args, context: ctl }, flags) => {
    const name = newMemberName(args);
    if (flags["peer-urls"] === "") badArgs("member peer urls not provided");
    const peerURLs = flags["peer-urls"].split(",");
    const deadline = await commandDeadline(ctl);
    const { cluster } = await import("../../../client/core/index.ts");
    const request = { peerURLs, isLearner: flags.learner };
    const client = await ctl.connect();
    checkUrls(peerURLs);
    const answer = await callOrExit(client, cluster.memberAdd, request, { deadline });
    const id = answer.member?.ID ?? 0n;
    const learner = answer.member?.isLearner === true ? " as learner " : " ";
    ctl.show(
      membersView(ctl, api.MemberAddResponse, answer, {
        simple: (page) =>
          page.line(`Member ${wide(id)} added${learner}to cluster ${clusterOf(answer)}`),
      }),
    );
    if (ctl.format === "simple") ctl.out(startVariables(name, answer, peerURLs));
  },
});

/** Refuses malformed URLs before the server sees them. Throws `Exit`. */
function checkUrls(urls: readonly string[]): void {
  for (const url of urls) {
    const problem = urlProblem(url);
    if (problem !== undefined) throw new Exit(EXIT.error, problem);
  }
}

function newMemberName(args: readonly string[]): string {
  if (args.length === 0) badArgs("member name not provided");
  if (args.length > 1) {
    const hints = args
      .filter((arg) => arg.toLowerCase().startsWith("http"))
      .map((url) => `, did you mean --peer-urls=${url}`);
    badArgs(`too many arguments${hints.join("")}`);
  }
  return args[0]!;
}

/** The variables with which the new member must be started. */
function startVariables(
  name: string,
  answer: api.MemberAddResponse,
  peerURLs: readonly string[],
): string {
  const newId = answer.member?.ID;
  const cluster = answer.members.flatMap((member) =>
    member.peerURLs.map((url) => `${member.ID === newId ? name : member.name}=${url}`),
  );
  return (
    `\nETCD_NAME="${name}"\nETCD_INITIAL_CLUSTER="${cluster.join(",")}"\n` +
    `ETCD_INITIAL_ADVERTISE_PEER_URLS="${peerURLs.join(",")}"\n` +
    'ETCD_INITIAL_CLUSTER_STATE="existing"\n'
  );
}

const remove = defineSub({
  use: "remove <memberID>",
  short: "Remove a member from the cluster",
  long: `
The server of that member ends, and cannot join again with its old data.`,
  example: `
quordctl member add m2 --learner --peer-urls=http://127.0.0.1:2382
quordctl member remove $(quordctl member list | grep :2382 | cut -d, -f1)`,
  run: async ({ args, context: ctl }) => {
    if (args.length !== 1) badArgs("member ID is not provided");
    const ID = memberId(args[0]!);
    const deadline = await commandDeadline(ctl);
    const { cluster } = await import("../../../client/core/index.ts");
    const answer = await callOrExit(
      await ctl.connect(),
      cluster.memberRemove,
      { ID },
      { deadline },
    );
    ctl.show(
      membersView(ctl, api.MemberRemoveResponse, answer, {
        simple: (page) => page.line(`Member ${wide(ID)} removed from cluster ${clusterOf(answer)}`),
      }),
    );
  },
});

const update = defineSub({
  use: "update <memberID> [options]",
  short: "Change the URLs at which other members reach a member",
  example: `
id=$(quordctl member list | cut -d, -f1)
quordctl member update $id --peer-urls=http://127.0.0.1:2380`,
  flags: { "peer-urls": stringFlag("the new URLs, with commas between") },
  run: async ({ args, context: ctl }, flags) => {
    if (args.length !== 1) badArgs("member ID is not provided");
    const ID = memberId(args[0]!);
    if (flags["peer-urls"] === "") badArgs("member peer urls not provided");
    const request = { ID, peerURLs: flags["peer-urls"].split(",") };
    const deadline = await commandDeadline(ctl);
    const { cluster } = await import("../../../client/core/index.ts");
    const client = await ctl.connect();
    checkUrls(request.peerURLs);
    const answer = await callOrExit(client, cluster.memberUpdate, request, { deadline });
    ctl.show(
      membersView(ctl, api.MemberUpdateResponse, answer, {
        simple: (page) => page.line(`Member ${wide(ID)} updated in cluster ${clusterOf(answer)}`),
      }),
    );
  },
});

const list = defineSub({
  use: "list",
  short: "List the members, with their IDs and URLs",
  long: `
Prints a line for each member. A table names the columns.`,
  example: "quordctl member list --write-out=table",
  flags: { consistency: consistencyFlag },
  run: async ({ context: ctl }, flags) => {
    const linearizable = !isSerializable(flags.consistency);
    const deadline = await commandDeadline(ctl);
    const { cluster } = await import("../../../client/core/index.ts");
    const client = await ctl.connect();
    const answer = await callOrExit(client, cluster.memberList, { linearizable }, { deadline });
    const table = memberTable(answer.members);
    ctl.show(
      membersView(ctl, api.MemberListResponse, answer, {
        simple: (page) => {
          for (const row of table.rows) page.line(row.join(", "));
        },
        fields: (lines) => memberFields(lines, answer),
        table: () => table,
      }),
    );
  },
});

const promote = defineSub({
  use: "promote <memberID>",
  short: "Give a learner a vote",
  long: `
The learner must be running, and must have received nearly all of the data.`,
  example: "quordctl member promote $(quordctl member list | grep true$ | cut -d, -f1)",
  run: async ({ args, context: ctl }) => {
    if (args.length !== 1) badArgs("member ID is not provided");
    const ID = memberId(args[0]!);
    const deadline = await commandDeadline(ctl);
    const { cluster } = await import("../../../client/core/index.ts");
    const client = await ctl.connect();
    const answer = await callOrExit(client, cluster.memberPromote, { ID }, { deadline });
    ctl.show(
      membersView(ctl, api.MemberPromoteResponse, answer, {
        simple: (page) => page.line(`Member ${wide(ID)} promoted in cluster ${clusterOf(answer)}`),
      }),
    );
  },
});

const replace = defineSub({
  use: "replace <name or ID> [options]",
  short: "Replace a member by a new server, step by step",
  long: `
Adds a learner, prints how to start it, waits, promotes it, and removes the old
member: first if it is down or has the same peer URL, otherwise last. Refuses if
a step would lose the quorum. If the command is interrupted, run it again, on
any machine. To replace a running member at the same URL, give its ID.`,
  example: `
id=$(quordctl member list | cut -d, -f1)
quordctl member replace $id --peer-urls=http://127.0.0.1:2382 --dry-run`,
  flags: {
    "peer-urls": stringFlag("where other members reach the new one, if not at the old URLs"),
    name: stringFlag("name of the new member, if not the old name"),
    "dry-run": boolFlag("print the steps, and change nothing"),
    wait: durationFlag("how long the new member may take to start and catch up", 30 * 60_000),
    resume: boolFlag("go on although the old member is not listed"),
    "max-learners": uintFlag("the servers' flag of this name", 1),
  },
  run: async ({ args, context: ctl }, flags) => {
    if (args.length !== 1 || args[0] === "") badArgs("give the name or the ID of one member");
    if (flags["max-learners"] === 0) badArgs("--max-learners must be at least 1");
    ctl.requireFormat("simple", "json");
    const urls = flags["peer-urls"].split(",").map((url) => url.trim());
    const peerUrls = flags["peer-urls"] === "" ? undefined : [...new Set(urls)];
    checkUrls(peerUrls ?? []);
    const { replace: run } = await import("../replace/replacement.ts");
    await run(
      ctl,
      { old: args[0]!, name: flags.name || undefined, peerUrls, isResumed: flags.resume },
      { isDryRun: flags["dry-run"], waitMs: flags.wait, learnersMax: flags["max-learners"] },
    );
  },
});

/**
 * The view of an answer about members. With `--hex`, its JSON has the ids in hexadecimal; the JSON
 * of other commands ignores that flag.
 */
function membersView<T extends MembersAnswer>(
  ctl: Ctl,
  schema: Schema<T>,
  answer: T,
  rest: Omit<AnswerView, "json" | "protobuf">,
): AnswerView {
  const view = messageView(schema, answer, rest);
  return ctl.flags.hex ? { ...view, json: () => hexJson(answer) } : view;
}

function hexJson(answer: MembersAnswer & { readonly member?: api.Member | undefined }): unknown {
  const { header, members, member } = answer;
  return {
    header: {
      cluster_id: (header?.clusterId ?? 0n).toString(16),
      member_id: (header?.memberId ?? 0n).toString(16),
      revision: header?.revision || undefined,
      raft_term: header?.raftTerm || undefined,
    },
    member: member === undefined ? undefined : hexMember(member),
    members: members.map(hexMember),
  };
}

function hexMember(member: api.Member): unknown {
  return {
    ID: member.ID.toString(16),
    name: member.name || undefined,
    peerURLs: member.peerURLs.length === 0 ? undefined : member.peerURLs,
    clientURLs: member.clientURLs.length === 0 ? undefined : member.clientURLs,
    isLearner: member.isLearner || undefined,
  };
}

function memberTable(members: readonly api.Member[]): Table {
  return {
    header: ["ID", "Status", "Name", "Peer Addrs", "Client Addrs", "Is Learner"],
    rows: members.map((member) => [
      member.ID.toString(16),
      member.name === "" ? "unstarted" : "started",
      member.name,
      member.peerURLs.join(","),
      member.clientURLs.join(","),
      String(member.isLearner),
    ]),
  };
}

function memberFields(lines: AnswerLines, answer: api.MemberListResponse): void {
  lines.header(answer.header);
  for (const member of answer.members) {
    lines.id("ID", member.ID);
    lines.quoted("Name", member.name);
    for (const url of member.peerURLs) lines.quoted("PeerURL", url);
    for (const url of member.clientURLs) lines.quoted("ClientURL", url);
    lines.add("IsLearner", member.isLearner);
    lines.gap();
  }
}

function memberId(text: string): bigint {
  try {
    return parseUint64(text, 16);
  } catch (error) {
    if (!(error instanceof GoTextError)) throw error;
    return badArgs(`bad member ID arg (${error.message}), expecting ID in Hex`);
  }
}

/** An id in hexadecimal, 16 columns wide. */
const wide = (id: bigint) => id.toString(16).padStart(16);
const clusterOf = (answer: MembersAnswer) => wide(answer.header?.clusterId ?? 0n);

export const member = define({
  use: "member <subcommand>",
  commands: [add, remove, update, list, promote, { ...replace, isExtra: true }],
});
