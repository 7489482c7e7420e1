import { pageMissed, SliceBudget } from "../../../common/base/index.ts";
import { WatchEvent } from "./events.ts";
import type { Changes, History } from "./history.ts";
import type { WatcherGroup, WatcherIndex } from "./watcher-index.ts";

/** The events of a revision, for each group that watches a changed key. */
export interface GatheredEvents {
  readonly events: ReadonlyMap<WatcherGroup, readonly WatchEvent[]>;
  /**
   * Whether a previous pair was not in memory, or was not read because the disk had taken a slice's
   * time already. Then its watchers must read it from the history.
   */
  readonly missed: boolean;
}

export function gatherEvents(
  changes: Changes,
  watchers: WatcherIndex,
  history: History,
): GatheredEvents {
  const events = new Map<WatcherGroup, WatchEvent[]>();
  const budget = new SliceBudget();
  let missed = false;
  for (let i = 0; i < changes.length; i++) {
    const groups = watchers.match(changes.key(i));
    if (groups.length === 0) continue;
    const event = eventOf(changes, i);
    if (!missed && !changes.isCreate(i) && groups.some((group) => group.wantingPrevious > 0)) {
      missed = budget.isSpent();
      // The step itself costs nothing here, because the caller bounds the number of changes. From
      // this call on, the budget counts the time for which reads wait for the disk.
      budget.spend(0);
      missed ||= !addPrevious(event, changes.key(i), history);
    }
    for (const group of groups) {
      const found = events.get(group);
      if (found === undefined) events.set(group, [event]);
      else found.push(event);
    }
  }
  return { events, missed };
}

function eventOf(changes: Changes, i: number): WatchEvent {
  return new WatchEvent({
    record: changes.keyValue(i),
    isDelete: changes.isDelete(i),
    revision: changes.revision,
  });
}

/** Returns false when the previous pair is not in memory. */
function addPrevious(event: WatchEvent, key: Uint8Array, history: History): boolean {
  try {
    event.addPrevious(history.previousOf(key, event.revision));
    return true;
  } catch (error) {
    pageMissed(error);
    return false;
  }
}
