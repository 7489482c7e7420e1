/** Formats services and their instances as text, as a table, and as JSON. */
import { readableText } from "../../../common/base/index.ts";
import {
  countStates,
  type Listing,
  type Row,
  rowsOf,
  STATES,
} from "../../../client/directory/index.ts";
import type { AnswerView } from "./view.ts";

/** One line for each service, with the number of instances in each state. */
export function servicesView(listings: ReadonlyMap<string, Listing>): AnswerView {
  const services = Array.from(listings, ([name, listing]) => ({
    name,
    ...countStates(rowsOf(listing)),
  }));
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

function cellsOf(row: Row): string[] {
  const { address, health, tags, metadata, reason, drainedSince, isRegisteredAgain } = row;
  const fields = Object.entries(metadata).map(([name, value]) => `${name}=${value}`);
  const why = [drainedSince && `drained at ${drainedSince}`, reason].filter(Boolean).join(": ");
  const state = isRegisteredAgain ? `${health}, but registered again: it gets traffic` : health;
  const cells = [address, state, tags.join(","), fields.join(" "), why];
  return cells.map((cell) => readableText(cell).replaceAll("\t", " "));
}
