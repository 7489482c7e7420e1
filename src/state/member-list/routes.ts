/**
 * Where a member dials its peers. Only a quorum can change a stored URL, and after a change of the
 * scheme or of several addresses, the stored URLs give no quorum. So each member goes by its own
 * list until the leader has stored the new URLs.
 */
import { lineOf } from "./list.ts";
import { type Answer, type Answers, answerOf, type DataReport } from "./report.ts";

/** The URLs to dial in place of the stored ones, by the id of the member. */
export type Routes = ReadonlyMap<bigint, string>;

const isPlain = (url: string): boolean => /^(http|unix):/.test(url);

/**
 * A peer gets a route if it runs at its line's URL with this cluster's id and its own, and does not
 * at a stored URL. The answers have passed the same checks of certificates as raft's messages.
 * Without TLS anybody can give them, so a route leaves TLS only if this member's own line has none.
 * An `earlier` route outlasts silence at its URL, because a busy peer may answer late.
 */
export function routesOf(own: DataReport, answers: Answers, earlier: Routes): Routes {
  const idIn = (answer: Answer | undefined): bigint | undefined =>
    answer?.state === "member" && answer.clusterId === own.clusterId ? answer.id : undefined;
  const mayLeaveTls = isPlain(lineOf(own.list, own.name)?.url ?? "");
  const routes = new Map<bigint, string>();
  for (const line of own.list) {
    const answer = answerOf(line, answers);
    const [earlierId] = [...earlier].find(([, url]) => url === line.url) ?? [];
    const id = answer.state === "silent" ? earlierId : idIn(answer);
    const peer = own.members.find((member) => member.id === id && id !== own.id);
    if (peer === undefined || peer.peerUrls.some((url) => idIn(answers.get(url)) === id)) continue;
    const leavesTls = isPlain(line.url) && !peer.peerUrls.some(isPlain);
    if (mayLeaveTls || !leavesTls) routes.set(peer.id, line.url);
  }
  return routes;
}
