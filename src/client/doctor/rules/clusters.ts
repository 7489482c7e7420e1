/** The finding on endpoints that lead to different clusters. */
import type { Examination } from "../examine.ts";
import { type Finding, listOf } from "./finding.ts";

export const hasSeveralClusters = (examination: Examination): boolean =>
  clusters(examination).length > 0;

export function clusters({ givenEndpoints = [] }: Examination): Finding[] {
  const groups = Map.groupBy(givenEndpoints, ({ clusterId }) => clusterId);
  if (groups.size < 2) return [];
  const sentences = [...groups].map(([id, group]) => {
    const revision = Math.max(...group.map((one) => one.revision));
    const endpoints = listOf(group.map(({ endpoint }) => endpoint));
    return `The cluster ${id.toString(16)} answers at ${endpoints}, with revision ${revision}.`;
  });
  return [
    {
      check: "clusters",
      level: "critical",
      title: `The endpoints belong to ${groups.size === 2 ? "two" : groups.size} clusters`,
      detail: `${sentences.join(" ")} A client with these endpoints reads and writes in any of them. Only the first was examined.`,
      next: "Give clients the endpoints of one cluster. After a takeover, the new one has the higher revision: stop the members of the other, and see docs/guides/recovery.md.",
    },
  ];
}
