import { formatDuration, formatBytes } from "../../../common/base/index.ts";
import { boolFlag, EXIT, Exit, intFlag, type Table } from "../../../common/command-line/index.ts";
import { api, fail } from "../../../wire/proto/index.ts";
import { messageJson } from "../../keys/index.ts";
import type { Ctl } from "../ctl.ts";
import { commandDeadline, define, defineSub } from "../define.ts";
import { targets } from "../targets.ts";

const cluster = { cluster: boolFlag("ask all members, not only those in --endpoints") } as const;

// --- health ---

interface Health {
  readonly endpoint: string;
  readonly health: boolean;
  readonly took: string;
  readonly error: string;
}

const health = defineSub({
  use: "health",
  short: "Check that servers answer and that no alarm is raised",
  long: `
Ends with status 1 if one of them is not healthy.`,
  example: "quordctl endpoint health",
  flags: cluster,
  run: async ({ context: ctl }, flags) => {
    const endpoints = await targets(ctl, flags.cluster);
    // The results are listed in the order in which the checks finish.
    const answers: Health[] = [];
    await Promise.all(
      endpoints.map(async (endpoint) => answers.push(await checkHealth(ctl, endpoint))),
    );
    showHealth(ctl, answers);
    if (answers.some((answer) => answer.error !== "")) {
      throw new Exit(EXIT.error, "unhealthy cluster");
    }
  },
});

async function checkHealth(ctl: Ctl, endpoint: string): Promise<Health> {
  const { describeError, kv } = await import("../../../client/core/index.ts");
  let client: Awaited<ReturnType<Ctl["connect"]>>;
  try {
    client = await ctl.connect([endpoint], { logger: "client" });
  } catch (error) {
    if (!(error instanceof Exit) || error.status !== EXIT.badConnection) throw error;
    return { endpoint, health: false, took: "", error: error.message };
  }
  const started = performance.now();
  const deadline = await commandDeadline(ctl);
  let failure = "";
  try {
    await client.call(kv.range, { key: Buffer.from("health") }, { deadline });
  } catch (error) {
    // "Permission denied" counts as healthy: it shows that the cluster has a quorum.
    const reason = describeError(error, deadline);
    if (reason !== fail("permissionDenied").message) failure = reason;
  }
  const took = formatDuration(performance.now() - started);
  if (failure === "") failure = await checkAlarms(client, deadline);
  client.close();
  return { endpoint, health: failure === "", took, error: failure };
}

async function checkAlarms(
  client: Awaited<ReturnType<Ctl["connect"]>>,
  deadline: Awaited<ReturnType<typeof commandDeadline>>,
): Promise<string> {
  const { maintenance } = await import("../../../client/core/index.ts");
  try {
    const { alarms } = await client.call(maintenance.alarm, {}, { deadline });
    if (alarms.length === 0) return "";
    const names = alarms.map(({ alarm }) => ALARM_NAMES[alarm] ?? "UNKNOWN");
    return `Active Alarm(s): ${names.map((name) => `${name} `).join("")}`;
  } catch {
    return "Unable to fetch the alarm list";
  }
}

const ALARM_NAMES: Readonly<Record<number, string>> = {
  [api.ALARM_TYPE.NOSPACE]: "NOSPACE",
  [api.ALARM_TYPE.CORRUPT]: "CORRUPT",
};

function showHealth(ctl: Ctl, answers: readonly Health[]): void {
  ctl.show({
    simple: (page) => {
      for (const { endpoint, took, error } of answers) {
        if (error !== "") {
          ctl.err(`${endpoint} is unhealthy: failed to commit proposal: ${error}\n`);
        } else {
          page.line(`${endpoint} is healthy: successfully committed proposal: took = ${took}`);
        }
      }
    },
    fields: (lines) => {
      for (const answer of answers) {
        lines.quoted("Endpoint", answer.endpoint);
        lines.add("Health", answer.health);
        lines.add("Took", answer.took);
        lines.add("Error", answer.error);
        lines.gap();
      }
    },
    json: () => answers.map((answer) => ({ ...answer, error: answer.error || undefined })),
    table: () => ({
      header: ["endpoint", "health", "took", "error"],
      rows: answers.map((a) => [a.endpoint, String(a.health), a.took, a.error]),
    }),
  });
}

// --- status ---

interface Status {
  readonly endpoint: string;
  readonly answer: api.StatusResponse;
}

const status = defineSub({
  use: "status",
  short: "Show the version, size and role of servers",
  long: `
Prints a line for each server. A table names the columns.`,
  example: "quordctl endpoint status --write-out=table",
  flags: cluster,
  run: async ({ context: ctl }, flags) => {
    const { maintenance } = await import("../../../client/core/index.ts");
    const list: Status[] = [];
    let failed = false;
    for (const endpoint of await targets(ctl, flags.cluster)) {
      const result = await ask(ctl, endpoint, (client, deadline) =>
        client.call(maintenance.status, {}, { deadline }),
      );
      if (typeof result !== "string") list.push({ endpoint, answer: result });
      else {
        failed = true;
        ctl.err(`Failed to get the status of endpoint ${endpoint} (${result})\n`);
      }
    }
    showStatus(ctl, list);
    if (failed) throw new Exit(EXIT.error);
  },
});

/**
 * Makes one call to one endpoint. Returns the answer or, if the call fails, the reason as a string.
 * A failure to sign in throws `Exit`.
 */
async function ask<T>(
  ctl: Ctl,
  endpoint: string,
  call: (
    client: Awaited<ReturnType<Ctl["connect"]>>,
    deadline: Awaited<ReturnType<typeof commandDeadline>>,
  ) => Promise<T>,
): Promise<T | string> {
  const { describeError } = await import("../../../client/core/index.ts");
  const client = await ctl.connect([endpoint]);
  const deadline = await commandDeadline(ctl);
  try {
    return await call(client, deadline);
  } catch (error) {
    return describeError(error, deadline);
  } finally {
    client.close();
  }
}

function showStatus(ctl: Ctl, list: readonly Status[]): void {
  const table = statusTable(list);
  ctl.show({
    simple: (page) => {
      for (const row of table.rows) page.line(row.join(", "));
    },
    fields: (lines) => {
      for (const { endpoint, answer } of list) {
        lines.header(answer.header);
        lines.quoted("Version", answer.version);
        lines.quoted("StorageVersion", answer.storageVersion);
        lines.add("DBSize", answer.dbSize);
        lines.add("DBSizeInUse", answer.dbSizeInUse);
        lines.add("DBSizeQuota", answer.dbSizeQuota);
        lines.add("Leader", answer.leader);
        lines.add("IsLearner", answer.isLearner);
        lines.add("RaftIndex", answer.raftIndex);
        lines.add("RaftAppliedIndex", answer.raftAppliedIndex);
        lines.add("Errors", `[${answer.errors.join(" ")}]`);
        lines.quoted("Endpoint", endpoint);
        lines.quoted("DowngradeTargetVersion", answer.downgradeInfo?.targetVersion ?? "");
        lines.add("DowngradeEnabled", answer.downgradeInfo?.enabled ?? false);
        lines.gap();
      }
    },
    json: () =>
      orNull(
        list.map(({ endpoint, answer }) => ({
          Endpoint: endpoint,
          Status: messageJson(api.StatusResponse, answer),
        })),
      ),
    table: () => table,
  });
}

/** Turns an empty list into null, which is how etcdctl prints it in JSON. */
function orNull<T>(list: readonly T[]): readonly T[] | null {
  return list.length === 0 ? null : list;
}

function statusTable(list: readonly Status[]): Table {
  return {
    header: [
      "endpoint",
      "ID",
      "version",
      "storage version",
      "db size",
      "in use",
      "percentage not in use",
      "quota",
      "is leader",
      "is learner",
      "raft term",
      "raft index",
      "raft applied index",
      "errors",
      "downgrade target version",
      "downgrade enabled",
    ],
    rows: list.map(statusRow),
  };
}

function statusRow({ endpoint, answer }: Status): string[] {
  const memberId = answer.header?.memberId ?? 0n;
  return [
    endpoint,
    memberId.toString(16),
    answer.version,
    answer.storageVersion,
    formatBytes(answer.dbSize),
    formatBytes(answer.dbSizeInUse),
    `${100 - Math.floor((answer.dbSizeInUse * 100) / answer.dbSize)}%`,
    formatBytes(answer.dbSizeQuota),
    String(answer.leader === memberId),
    String(answer.isLearner),
    String(answer.raftTerm),
    String(answer.raftIndex),
    String(answer.raftAppliedIndex),
    answer.errors.join(", "),
    answer.downgradeInfo?.targetVersion ?? "",
    String(answer.downgradeInfo?.enabled ?? false),
  ];
}

// --- hashkv ---

interface KvHash {
  readonly endpoint: string;
  readonly answer: api.HashKVResponse;
}

const hashKv = defineSub({
  use: "hashkv",
  short: "Print a hash of the keys of each server, to compare them",
  long: `
The hash covers all keys, and their old values back to the last compaction.
Members of a healthy cluster print the same hash for the same revision.`,
  example: "quordctl endpoint hashkv",
  flags: {
    ...cluster,
    rev: intFlag("leave out what is newer than this revision; 0 is the latest"),
  },
  run: async ({ context: ctl }, flags) => {
    const { maintenance } = await import("../../../client/core/index.ts");
    const list: KvHash[] = [];
    let failure = "";
    for (const endpoint of await targets(ctl, flags.cluster)) {
      const result = await ask(ctl, endpoint, (client, deadline) =>
        client.call(maintenance.hashKv, { revision: flags.rev }, { deadline }),
      );
      if (typeof result !== "string") list.push({ endpoint, answer: result });
      else {
        failure = result;
        ctl.err(`Failed to get the hash of endpoint ${endpoint} (${result})\n`);
      }
    }
    showHashes(ctl, list);
    if (failure !== "") throw new Exit(EXIT.error, failure);
  },
});

function showHashes(ctl: Ctl, list: readonly KvHash[]): void {
  const rows = list.map(({ endpoint, answer }) => [
    endpoint,
    String(answer.hash),
    String(answer.hashRevision),
  ]);
  ctl.show({
    simple: (page) => {
      for (const row of rows) page.line(row.join(", "));
    },
    fields: (lines) => {
      for (const { endpoint, answer } of list) {
        lines.header(answer.header);
        lines.quoted("Endpoint", endpoint);
        lines.add("Hash", answer.hash);
        lines.add("HashRevision", answer.hashRevision);
        lines.gap();
      }
    },
    json: () =>
      orNull(
        list.map(({ endpoint, answer }) => ({
          Endpoint: endpoint,
          HashKV: messageJson(api.HashKVResponse, answer),
        })),
      ),
    table: () => ({ header: ["endpoint", "hash", "hash_revision"], rows }),
  });
}

export const endpoint = define({
  use: "endpoint <subcommand>",
  persistentFlags: cluster,
  commands: [health, status, hashKv],
});
