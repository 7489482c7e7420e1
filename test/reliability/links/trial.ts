/** What the trials of members and of backups share. */
import { setTimeout as sleep } from "node:timers/promises";
import type { StatusResponse } from "../../lib/api.ts";
import type { ClusterNode } from "../../lib/cluster/node.ts";
import type { Clients } from "./clients.ts";
import { bytesPerSecond, type Link, type Sites } from "./sites.ts";

export interface Trial {
  readonly link: Link;
  /** The bytes of values that the distant machine lacks at its start. */
  readonly backlogBytes: number;
  /** The share of the link that the values of the writes take meanwhile. */
  readonly writeShare: number;
  readonly valueBytes: number;
  readonly readsPerSecond: number;
}

export interface Result {
  readonly seconds: number;
  /** The bytes that crossed the link, divided by the bytes that were needed. */
  readonly sentRatio: number;
  readonly problems: readonly string[];
}

/** The bound for `sentRatio`. The headers of TCP and IP alone make it 1.05. */
const SENT_RATIO_MAX = 1.5;
/** A transfer that takes this many times as long as the link demands, and a minute more, hangs. */
const HANG_FACTOR = 4;
const HANG_SECONDS = 60;
const LOOK_MS = 100;

export interface Transfer {
  readonly sites: Sites;
  readonly clients: Clients;
  /** The bytes that the distant machine needs at its start. */
  readonly missingBytes: number;
  /** Whether the distant machine has all that the leader had when it gave this status. */
  hasReached(status: StatusResponse): Promise<boolean>;
}

/** Writes and reads at the leader until the distant machine, which has just started, is level. */
export async function measure(
  trial: Trial,
  leader: ClusterNode,
  { sites, clients, missingBytes, hasReached }: Transfer,
): Promise<Result> {
  const linkRate = bytesPerSecond(trial.link);
  const writeRate = trial.writeShare * linkRate;
  const secondsMax = (HANG_FACTOR * missingBytes) / (linkRate - writeRate) + HANG_SECONDS;
  const before = { at: performance.now(), sent: sites.sentBytes, written: clients.writtenBytes };
  const seconds = (): number => (performance.now() - before.at) / 1000;
  const neededBytes = (): number => missingBytes + clients.writtenBytes - before.written;
  const sentRatio = (): number => (sites.sentBytes - before.sent) / neededBytes();
  clients.start({ ...trial, bytesPerSecond: writeRate });
  let isLevel = false;
  while (!isLevel && seconds() < secondsMax) {
    const status = await statusOf(leader);
    await sleep(LOOK_MS);
    isLevel = await hasReached(status);
  }
  const figures = { seconds: seconds(), sentRatio: sentRatio() };
  await clients.stop();
  const { failures } = clients;
  const problems = failures.length > 0 ? [`${failures.length} calls failed: ${failures[0]}`] : [];
  if (!isLevel) problems.push(`it has not caught up after ${Math.round(secondsMax)} s`);
  if (figures.sentRatio > SENT_RATIO_MAX) {
    problems.push(`it was sent ${figures.sentRatio.toFixed(2)} times the bytes that it needs`);
  }
  return { ...figures, problems };
}

/** Rejects if the member does not answer within a minute. */
export async function statusOf(node: ClusterNode): Promise<StatusResponse> {
  const status = await node.status(1000 * HANG_SECONDS);
  if (status === undefined) throw new Error(`${node.name} does not answer\n${node.log}`);
  return status;
}

/** Puts the values that the distant machine will lack. */
export function writeBacklog({ backlogBytes, valueBytes }: Trial, clients: Clients): Promise<void> {
  return clients.putAll({ count: Math.ceil(backlogBytes / valueBytes), valueBytes });
}
