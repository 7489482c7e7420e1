/** The directory of services, for people and for scripts. */
import { readableText } from "../../../common/base/index.ts";
import type { Health, Instance, Listing } from "../../../client/directory/index.ts";
import type { AnswerView } from "./view.ts";

/** "absent" is a drained address at which nothing is registered. */
type State = Health | "absent";
const STATES: readonly State[] = ["passing", "failing", "drained", "absent"];

interface Row extends Omit<Instance, "health"> {
  readonly health: State;
  readonly drainedSince: string | undefined;
}

/** One line for each service, with the number of instances in each state. */
export function servicesView(listings: ReadonlyMap<string, Listing>): AnswerView {
  const services = Array.from(listings, ([name, listing]) => {
    const counts = { name, passing: 0, failing: 0, drained: 0, absent: 0 };
    for (const { health } of rowsOf(listing)) counts[health]++;
    return counts;
  });
  return {
    simple: (page) => {
      for (const counts of services) {
        const shown = STATES.filter((state) => state === "passing" || counts[state] > 0);
        page.line(
          `${counts.name}: ${shown.map((state) => `${counts[state]} ${state}`).join(", ")}`,
        );
      }
    },
    table: () => ({
      header: ["service", ...STATES],
      rows: services.map((counts) => Object.values(counts).map(String)),
    }),
    json: () => ({ services }),
  };
}

/** One line for each instance. */
export function instancesView(listing: Listing): AnswerView {
  const rows = rowsOf(listing);
  const cells = rows.map(cellsOf);
  return {
    simple: (page) => {
      const width = cells.reduce((most, [address]) => Math.max(most, address!.length), 0);
      for (const [address, health, tags, metadata, reason] of cells) {
        const notes = [tags && `[${tags}]`, metadata, reason && `(${reason})`].filter(Boolean);
        page.line([address!.padEnd(width), health!.padEnd(7), ...notes].join("  ").trimEnd());
      }
    },
    table: () => ({ header: ["address", "health", "tags", "metadata", "reason"], rows: cells }),
    json: () => ({ instances: rows }),
  };
}

function rowsOf({ instances, drains }: Listing): Row[] {
  const unmatched = new Map(drains.map((drain) => [drain.address, drain]));
  const rows = instances.map((instance): Row => {
    const drainedSince = unmatched.get(instance.address)?.since;
    unmatched.delete(instance.address);
    return { ...instance, drainedSince };
  });
  for (const { service, address, reason, since: drainedSince } of unmatched.values())
    rows.push({ service, address, tags: [], metadata: {}, health: "absent", reason, drainedSince });
  return rows;
}

function cellsOf({ address, health, tags, metadata, reason, drainedSince }: Row): string[] {
  const fields = Object.entries(metadata).map(([name, value]) => `${name}=${value}`);
  const why = [drainedSince && `drained at ${drainedSince}`, reason].filter(Boolean).join(": ");
  const cells = [address, health, tags.join(","), fields.join(" "), why];
  return cells.map((cell) => readableText(cell).replaceAll("\t", " "));
}
