import { api, decodeMessage, ENTRY_TYPE, REQUEST, requestIn } from "../../../wire/proto/index.ts";
import type { LogView } from "../../raft/index.ts";

/**
 * The ids that may belong to a new lease by the time that a leader's next entry is applied, because
 * entries before it revoke them and grant them again. An expiry or a checkpoint names only the id,
 * so it would hit the new lease. A grant alone is refused while the old lease exists.
 */
export class Regrants {
  readonly ids = new Set<bigint>();
  readonly #revoked = new Set<bigint>();

  constructor(log: LogView, appliedIndex: number) {
    for (let index = appliedIndex + 1; index <= log.lastIndex; index++) {
      const entry = log.entry(index);
      if (entry?.type === ENTRY_TYPE.normal) this.add(entry.data);
    }
  }

  /** Takes the data of the next entry. */
  add(data: Uint8Array): void {
    const request = requestIn(data);
    if (request?.field === REQUEST.leaseRevoke) {
      this.#revoked.add(decodeMessage(api.LeaseRevokeRequest, request.body.rest()).ID);
    } else if (request?.field === REQUEST.leaseGrant && this.#revoked.size > 0) {
      const { ID } = decodeMessage(api.LeaseGrantRequest, request.body.rest());
      if (this.#revoked.has(ID)) this.ids.add(ID);
    }
  }
}
