import type { Member, ProposalWaiter } from "../member/index.ts";
import { api, encodeMessage, type Init, REQUEST, type Schema } from "../proto/index.ts";

const ALL_KEYS = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

/**
 * Empties the cluster through its log, with the rights of root. To clients these are ordinary
 * changes; a new store would turn their revisions back, which no real cluster does.
 */
export async function wipe(leader: Member): Promise<void> {
  const { alarms, auth, lessor } = leader.state;
  const propose = <T>(field: number, schema: Schema<T>, request: Init<T>): Promise<void> =>
    proposeAsRoot(leader, field, encodeMessage(schema, request));
  for (const alarm of alarms.list()) {
    const action = api.ALARM_ACTION.DEACTIVATE;
    await propose(REQUEST.alarm, api.AlarmRequest, { ...alarm, action });
  }
  if (auth.isEnabled) await propose(REQUEST.authDisable, api.AuthDisableRequest, {});
  for (const name of auth.users.names()) {
    await propose(REQUEST.authUserDelete, api.AuthUserDeleteRequest, { name });
  }
  for (const role of auth.roles.names()) {
    await propose(REQUEST.authRoleDelete, api.AuthRoleDeleteRequest, { role });
  }
  const leases = await leader.slicer.run(lessor.ids());
  // All keys go in one revision. Otherwise each revoked lease would pass a lock to the next waiter.
  await propose(REQUEST.deleteRange, api.DeleteRangeRequest, ALL_KEYS);
  for (const ID of leases) {
    await propose(REQUEST.leaseRevoke, api.LeaseRevokeRequest, { ID });
  }
}

/** Resolves also if the entry had no effect: a client may have removed the same thing before. */
function proposeAsRoot(leader: Member, field: number, request: Uint8Array): Promise<void> {
  return new Promise((resolve, reject) => {
    const waiter: ProposalWaiter = {
      settle: () => resolve(),
      fail: ({ message }) => reject(new Error(`cannot reset the test server: ${message}`)),
    };
    leader.propose(field, request, waiter, leader.state.auth.ownIdentity);
  });
}
