import type { ServerCall } from "../../../wire/grpc/index.ts";
import {
  api,
  CODE,
  decodeMessage,
  encodeBriefly,
  encodeMessage,
  type Failure,
  fail,
  REQUEST,
} from "../../../wire/proto/index.ts";
import { hashAll } from "../../../storage/mvcc/index.ts";
import { SERVER_VERSION, shortVersion } from "../../../state/cluster/index.ts";
import { ImageCancelled } from "../../../consensus/member/index.ts";
import type { UnaryCall } from "../unary-call.ts";
import type { HandlerContext } from "../context.ts";
import { sendPaced } from "../streams.ts";

export function status(context: HandlerContext, bytes: Uint8Array, call: UnaryCall): void {
  decodeMessage(api.StatusRequest, bytes);
  const { member, state } = context;
  const { enabled, target } = state.members.downgrade;
  const { db } = member;
  const leader = member.leader;
  context.reply(call, api.StatusResponse, {
    header: context.header(),
    version: SERVER_VERSION,
    dbSize: db.sizeInPages * db.pageSize,
    dbSizeInUse: db.inUseBytes,
    // A quota that is turned off is shown as it was given.
    dbSizeQuota: context.limits.quotaBytes < 0 ? context.limits.quotaBytes : state.quota.bytesMax,
    leader,
    raftIndex: member.committedIndex,
    raftTerm: context.raftTerm,
    raftAppliedIndex: state.appliedIndex,
    errors: statusErrors(context),
    isLearner: state.members.get(member.ids.memberId)?.isLearner ?? false,
    storageVersion: state.members.storageVersion,
    downgradeInfo: enabled ? { enabled, targetVersion: target } : {},
  });
}

function statusErrors({ member, state }: HandlerContext): string[] {
  const alarms = state.alarms.list().map(alarmText);
  const noLeader = member.hasLeader ? undefined : fail("noLeader").message;
  return [noLeader, ...alarms, member.disk.problem].filter((error) => error !== undefined);
}

export function hashKv(context: HandlerContext, bytes: Uint8Array, call: UnaryCall): void {
  const { revision } = decodeMessage(api.HashKVRequest, bytes);
  if (revision < 0) {
    call.fail(fail("negativeRev"));
    return;
  }
  const { member, state } = context;
  const work = async () => {
    const begun = member.now();
    const result = await member.slicer.run(state.store.hashKv(revision));
    member.metrics.hashRevision.observe((member.now() - begun) / 1000);
    return (each: UnaryCall) => {
      if (typeof result === "string") each.fail(fail(result));
      else context.reply(each, api.HashKVResponse, { header: context.header(), ...result });
    };
  };
  member.spawn(context.sharedWork.ask(`revision ${revision}`, call, work));
}

/** Hashes the whole page file. Two members can be compared while no client writes. */
export function hash(context: HandlerContext, bytes: Uint8Array, call: UnaryCall): void {
  decodeMessage(api.HashRequest, bytes);
  const { member } = context;
  const work = async () => {
    await member.committed();
    const begun = member.now();
    const value = await member.slicer.run(hashAll(member.db));
    member.metrics.hash.observe((member.now() - begun) / 1000);
    return (each: UnaryCall) =>
      context.reply(each, api.HashResponse, { header: context.header(), hash: value });
  };
  member.spawn(context.sharedWork.ask("file", call, work));
}

export function alarm(context: HandlerContext, bytes: Uint8Array, call: UnaryCall): void {
  const { action, alarm: type } = decodeMessage(api.AlarmRequest, bytes);
  const isListing = action === api.ALARM_ACTION.GET;
  const denial = isListing ? undefined : context.authorizer.refusal(call.caller, "root");
  if (denial !== undefined) call.fail(fail(denial));
  else if (isListing) {
    context.linearizable(call, () => {
      const alarms = [...context.state.alarms.list(type)];
      context.reply(call, api.AlarmResponse, { header: context.header(), alarms });
    });
  } else if (action === api.ALARM_ACTION.ACTIVATE || action === api.ALARM_ACTION.DEACTIVATE) {
    context.proposeAs(call.caller, REQUEST.alarm, bytes, call);
  } else {
    call.fail({ code: CODE.unimplemented, message: `unknown alarm action ${action}` });
  }
}

/** The text of an alarm in a status reply: protobuf's text form, which leaves out zeros. */
function alarmText({ memberID, alarm }: api.AlarmMember): string {
  const name = Object.entries(api.ALARM_TYPE).find(([, type]) => type === alarm)?.[0];
  const fields: string[] = [];
  if (memberID !== 0n) fields.push(`memberID:${memberID}`);
  if (alarm !== api.ALARM_TYPE.NONE) fields.push(`alarm:${name ?? alarm}`);
  return fields.join(" ");
}

/** Makes the database file as small as it can be. Other requests are served meanwhile. */
export function defragment(context: HandlerContext, bytes: Uint8Array, call: UnaryCall): void {
  decodeMessage(api.DefragmentRequest, bytes);
  const { member, logger, health, limits } = context;
  const run = async () => {
    logger.info("starting defragment");
    if (limits.stopsOnDefragment) health.stopServing("defrag is active");
    if (!(await member.defragment())) return (each: UnaryCall) => each.fail(fail("stopped"));
    health.startServing();
    logger.info("finished defragment");
    return (each: UnaryCall) => context.reply(each, api.DefragmentResponse, {});
  };
  member.spawn(context.defragmentations.ask("file", call, run));
}

export function downgrade(context: HandlerContext, bytes: Uint8Array, call: UnaryCall): void {
  const { action, version } = decodeMessage(api.DowngradeRequest, bytes);
  const { member, state } = context;
  const { versions } = member;
  const act = async (): Promise<Failure | undefined> => {
    switch (action) {
      case api.DOWNGRADE_ACTION.VALIDATE:
        return versions.refusalToDowngrade(version);
      case api.DOWNGRADE_ACTION.ENABLE:
        return versions.enableDowngrade(version);
      case api.DOWNGRADE_ACTION.CANCEL:
        return versions.cancelDowngrade();
      default:
        return fail("unknownMethod");
    }
  };
  const done = act().then((failure) => {
    if (failure !== undefined) call.fail(failure);
    else {
      context.reply(call, api.DowngradeResponse, {
        header: context.header(),
        version: shortVersion(state.members.version),
      });
    }
  });
  member.spawn(done);
}

/** Makes another member the leader. Only the current leader accepts the request. */
export function moveLeader(context: HandlerContext, bytes: Uint8Array, call: UnaryCall): void {
  const { targetID } = decodeMessage(api.MoveLeaderRequest, bytes);
  const { member } = context;
  if (!member.leadership.isOwn) {
    call.fail(fail("notLeader"));
    return;
  }
  const moved = member.moveLeader(targetID).then((failure) => {
    if (failure !== undefined) call.fail(failure);
    else context.reply(call, api.MoveLeaderResponse, {});
  });
  member.spawn(moved);
}

/** Streams the page file as of now, then its SHA-256. */
export function snapshot(context: HandlerContext, bytes: Uint8Array, call: ServerCall): void {
  decodeMessage(api.SnapshotRequest, bytes);
  context.member.spawn(context.slots.serve(call, () => sendSnapshot(context, call)));
}

/**
 * A snapshot is sent in messages of `BLOB_BYTES`, as in etcd. The file is read in larger blocks of
 * `BLOCK_BYTES`, because each read goes through the thread pool.
 */
const BLOB_BYTES = 32 * 1024;
const BLOCK_BYTES = 8 * BLOB_BYTES;

async function sendSnapshot(context: HandlerContext, call: ServerCall): Promise<void> {
  const version = context.state.members.storageVersion;
  const image = await context.member.openSnapshot();
  // The call may have waited, so the image can have writes from after the caller lost its role.
  const refusal = context.authorizer.refusal(call.caller, "root");
  if (refusal !== undefined) {
    image.close();
    return call.end(fail(refusal));
  }
  const begun = context.member.now();
  const sending = context.member.storageLogger.sending(image.sizeBytes, version);
  try {
    let remainingBytes = image.sizeBytes;
    for await (const block of image.blocks(BLOCK_BYTES)) {
      for (let at = 0; at < block.length && call.isOpen; at += BLOB_BYTES) {
        const blob = block.subarray(at, at + BLOB_BYTES);
        remainingBytes -= blob.length;
        const response = encodeBriefly(api.SnapshotResponse, { remainingBytes, blob, version });
        await sendPaced(call, response, "copy");
      }
      if (!call.isOpen) break;
    }
    if (!call.isOpen) return;
    call.send(encodeMessage(api.SnapshotResponse, { blob: image.digest(), version }));
    context.member.metrics.storage.snapshotSend.observe((context.member.now() - begun) / 1000);
    context.member.metrics.storage.backups.readAtMs.snapshot = context.member.wallMs();
    call.end({ code: CODE.ok, message: "" });
    sending.sent();
  } catch (error) {
    if (!(error instanceof ImageCancelled)) throw error;
    if (call.isOpen) call.end({ code: CODE.aborted, message: error.message });
  } finally {
    sending.over();
    image.close();
  }
}
