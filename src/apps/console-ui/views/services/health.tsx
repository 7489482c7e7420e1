/** What the list of services and the page of one both show. */
import { counted } from "../../../../common/base/index.ts";
import type {
  BrokenRecords,
  InstanceState,
  StateCounts,
} from "../../../console/api/services-types.ts";
import { Badge } from "../../parts/badge.tsx";
import { formatNumber } from "../../parts/bytes.tsx";
import { Icon } from "../../parts/icons.tsx";
import { Notice } from "../../parts/states.tsx";
import { Text } from "../../parts/text.tsx";

const LOOKS = {
  failing: { tone: "danger", icon: "close-circle" },
  drained: { tone: "warning", icon: "pause" },
  absent: { tone: "neutral", icon: "minus" },
  passing: { tone: "success", icon: "check-circle" },
} as const;

/** The states that some instance is in, the worst first. */
export const statesIn = (counts: StateCounts): InstanceState[] =>
  (Object.keys(LOOKS) as InstanceState[]).filter((state) => counts[state] > 0);

export const instancesIn = ({ passing, failing, drained }: StateCounts): number =>
  passing + failing + drained;

export function HealthBadge({ state, count }: { state: InstanceState; count?: number }) {
  return (
    <Badge {...LOOKS[state]}>
      {count === undefined ? state : `${formatNumber(count)} ${state}`}
    </Badge>
  );
}

export function HealthBadges({ counts }: { counts: StateCounts }) {
  return (
    <span class="health-badges">
      {statesIn(counts).map((state) => (
        <HealthBadge key={state} state={state} count={counts[state]} />
      ))}
    </span>
  );
}

/** The worst state of a service, as a tile before its name. */
export function HealthMark({ counts }: { counts: StateCounts }) {
  const { tone, icon } = LOOKS[statesIn(counts)[0] ?? "absent"];
  return (
    <span class={`health-mark tone-${tone}`}>
      <Icon name={icon} />
    </span>
  );
}

export function Tags({ tags }: { tags: readonly string[] }) {
  return (
    <>
      {tags.map((tag, at) => (
        <Text key={at} class="service-tag" value={tag} charactersMax={60} />
      ))}
    </>
  );
}

export function BrokenNotice({ broken: { count, messages } }: { broken: BrokenRecords }) {
  if (count === 0) return null;
  return (
    <Notice tone="warning">
      <details>
        <summary>
          {counted(count, "broken record is", "broken records are")} left out. Fix or delete the
          keys.
        </summary>
        <ul>
          {messages.map((message) => (
            <li key={message}>
              <Text value={message} />
            </li>
          ))}
        </ul>
      </details>
    </Notice>
  );
}
