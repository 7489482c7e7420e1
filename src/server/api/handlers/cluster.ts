import { urlProblem } from "../../../common/base/index.ts";
import { api, decodeMessage, type Failure, fail, type Schema } from "../../../wire/proto/index.ts";
import type { ClusterMember } from "../../../state/cluster/index.ts";
import { type ChangeOutcome, isRefused } from "../../../consensus/member/index.ts";
import type { UnaryCall } from "../unary-call.ts";
import type { HandlerContext } from "../context.ts";

/** Longest request with the URLs of a member. Every member parses, stores and probes each URL. */
export const URLS_BYTES_MAX = 16 * 1024;

export function memberAdd(context: HandlerContext, bytes: Uint8Array, call: UnaryCall): void {
  if (bytes.length > URLS_BYTES_MAX) return call.fail(fail("memberBadUrls"));
  const { peerURLs, isLearner } = decodeMessage(api.MemberAddRequest, bytes);
  const urls = peerURLs.map((url) => url.trim()).sort();
  if (urls.length === 0 || peerURLs.some((url) => urlProblem(url) !== undefined)) {
    call.fail(fail("memberBadUrls"));
    return;
  }
  const { member } = context;
  const add = async () => {
    const outcome = await member.membership.add(urls, { isLearner });
    if ("code" in outcome) call.fail(outcome);
    else {
      const added = { ID: outcome.member.id, peerURLs: urls, isLearner };
      context.reply(call, api.MemberAddResponse, {
        header: context.header(0),
        member: added,
        members: outcome.members.map(toMessage),
      });
    }
  };
  member.spawn(add());
}

export function memberRemove(context: HandlerContext, bytes: Uint8Array, call: UnaryCall): void {
  const { ID } = decodeMessage(api.MemberRemoveRequest, bytes);
  const outcome = context.member.membership.remove(ID);
  replyMembers(context, call, api.MemberRemoveResponse, outcome);
}

export function memberUpdate(context: HandlerContext, bytes: Uint8Array, call: UnaryCall): void {
  if (bytes.length > URLS_BYTES_MAX) return call.fail(fail("memberBadUrls"));
  const { ID, peerURLs } = decodeMessage(api.MemberUpdateRequest, bytes);
  const outcome = context.member.membership.update(ID, peerURLs);
  replyMembers(context, call, api.MemberUpdateResponse, outcome);
}

export function memberPromote(context: HandlerContext, bytes: Uint8Array, call: UnaryCall): void {
  const { ID } = decodeMessage(api.MemberPromoteRequest, bytes);
  const outcome = context.member.membership.promote(ID, call.caller.token);
  replyMembers(context, call, api.MemberPromoteResponse, outcome);
}

export function memberList(context: HandlerContext, bytes: Uint8Array, call: UnaryCall): void {
  const { linearizable } = decodeMessage(api.MemberListRequest, bytes);
  const read = () =>
    context.reply(call, api.MemberListResponse, {
      header: context.header(0),
      members: context.state.members.list().map(toMessage),
    });
  if (linearizable) context.linearizable(call, read);
  else read();
}

/**
 * Lists the members, the replicas among them, and the peers to which this member is connected. This
 * call is quord's own, for clients that can reach only one member. Beyond `/metrics`, it reveals
 * only whether passwords can sign in, which no other call tells while authentication is off.
 */
export function peers(context: HandlerContext, _: Uint8Array, call: UnaryCall): void {
  const { member, state } = context;
  const members = state.members.list();
  const replicas = members.filter(({ id }) => member.roleOf(id) === "replica");
  context.reply(call, api.PeersResponse, {
    header: context.header(0),
    members: members.map(toMessage),
    connected: member.membership.connectedPeers(),
    replicas: replicas.map(({ id }) => {
      const lag = member.lagOf(id);
      return { ID: id, lag: lag && { ms: lag.ms, entries: lag.entries ?? -1 } };
    }),
    certificatesOnly: context.logins.areOff ? { caller: call.caller.commonName ?? "" } : undefined,
  });
}

/**
 * Replies with the new member list, or fails the call if the change is refused. As with etcd, the
 * header of the reply has no revision.
 */
function replyMembers(
  context: HandlerContext,
  call: UnaryCall,
  schema: Schema<api.MemberRemoveResponse>,
  change: Promise<ChangeOutcome>,
): void {
  const changed = change.then((outcome: ChangeOutcome | Failure) => {
    if (isRefused(outcome)) call.fail(outcome);
    else {
      const members = outcome.map(toMessage);
      context.reply(call, schema, { header: context.header(0), members });
    }
  });
  context.member.spawn(changed);
}

function toMessage({ id, name, peerUrls, clientUrls, isLearner }: ClusterMember) {
  return { ID: id, name, peerURLs: peerUrls, clientURLs: clientUrls, isLearner };
}
