import type { api } from "../../../wire/proto/index.ts";
import { cluster, maintenance } from "../../core/index.ts";
import type { Member, Members, Status } from "../api/admin.ts";
import type { CallOptions } from "../api/keys.ts";
import { checkOptions, text, wrong } from "../arguments.ts";
import type { Core } from "../core.ts";
import { ask } from "./call.ts";

export async function statusOf(core: Core, options: CallOptions): Promise<Status> {
  checkOptions(options);
  const { signal, timeoutMs } = options;
  const status = await core.call(maintenance.status, {}, { signal, timeoutMs, serializable: true });
  const { clusterId, memberId, revision } = status.header;
  return {
    clusterId,
    memberId,
    leaderId: status.leader || undefined,
    isLearner: status.isLearner,
    version: status.version,
    revision,
    raftTerm: status.raftTerm,
    raftIndex: status.raftIndex,
    raftAppliedIndex: status.raftAppliedIndex,
    dbSize: status.dbSize,
    dbSizeInUse: status.dbSizeInUse,
    dbSizeQuota: status.dbSizeQuota || undefined,
    errors: status.errors,
  };
}

export function membersOf(core: Core): Members {
  return {
    async list(options = {}) {
      checkOptions(options, "serializable");
      const request = { linearizable: !options.serializable };
      return (await core.call(cluster.memberList, request, options)).members.map(memberOf);
    },
    async add(peerUrls, options = {}) {
      checkOptions(options, "isLearner");
      const request = { peerURLs: urlsOf(peerUrls), isLearner: options.isLearner };
      return memberOf((await core.call(cluster.memberAdd, request, options)).member);
    },
    async promote(id, options) {
      await ask(core, cluster.memberPromote, { ID: idOf(id) }, options);
    },
    async update(id, peerUrls, options) {
      await ask(core, cluster.memberUpdate, { ID: idOf(id), peerURLs: urlsOf(peerUrls) }, options);
    },
    async remove(id, options) {
      await ask(core, cluster.memberRemove, { ID: idOf(id) }, options);
    },
  };
}

function memberOf({ ID, name, peerURLs, clientURLs, isLearner }: api.Member): Member {
  return { id: ID, name, peerUrls: peerURLs, clientUrls: clientURLs, isLearner };
}

function idOf(id: bigint): bigint {
  if (typeof id === "bigint" && id === BigInt.asUintN(64, id)) return id;
  throw wrong("the id of a member", "an unsigned bigint of 64 bits", id);
}

function urlsOf(urls: readonly string[]): string[] {
  if (!Array.isArray(urls) || urls.length === 0)
    throw wrong("peerUrls", "a list of one URL or more", urls);
  return Array.from(urls, (url) => text(url, "a peer URL"));
}
