import { bytesToKey, counted } from "../../../../common/base/index.ts";
import { Button, LinkButton } from "../../parts/button.tsx";
import { Icon } from "../../parts/icons.tsx";
import { Empty } from "../../parts/states.tsx";
import { Time } from "../../parts/time.tsx";
import { getJson, useLoad } from "../../shell/api.ts";
import { keyOf } from "../../shell/bytes.ts";
import { type DifferenceJson, Differences, diffUrl, readDifferences } from "./differences.tsx";
import type { Controls } from "./entry.tsx";
import { KeyChange, treeAt } from "./key-change.tsx";
import { Refusal } from "./refusal.tsx";

type Shared = Pick<Controls, "scope" | "onRollback">;

/** The keys that differ between two points. Without `to`, the second is the present. */
export function Comparison({
  from,
  to,
  ...shared
}: Shared & { from: string; to: string | undefined }) {
  const url = diffUrl(shared.scope, { from, to });
  const load = useLoad((signal) => readDifferences(url, signal), [url]);
  const page = load.data;
  if (page === undefined) return <Refusal load={load} scope={shared.scope} />;
  const count = page.changes.length;
  const row = (one: DifferenceJson) => (
    <KeyChange
      key={bytesToKey(keyOf(one))}
      kind={one.type}
      name={keyOf(one)}
      before={one.before}
      after={one.after}
    />
  );
  return (
    <>
      <div class="points">
        <Point title="From" point={from} revision={page.from} {...shared} />
        <Icon name="arrow-right" />
        <Point title="To" point={to} revision={page.to} {...shared} />
      </div>
      {count === 0 && page.next === undefined ? (
        <Empty icon="check" title="No differences">
          These keys are the same at both points.
        </Empty>
      ) : (
        <div class="stack">
          {count > 0 && (
            <h2>
              {page.next && "At least "}
              {counted(count, "key differs", "keys differ")}
            </h2>
          )}
          <Differences page={page} row={row} />
        </div>
      )}
    </>
  );
}

interface PointProps extends Shared {
  readonly title: string;
  /** The revision or time as the user has given it; undefined for the present. */
  readonly point: string | undefined;
  readonly revision: number;
}

function Point({ title, point, revision, scope, onRollback }: PointProps) {
  const at = point ?? revision;
  const { data } = useLoad(
    (signal) => getJson<{ time?: string; clockWentBack: boolean }>("/v1/revision", { at }, signal),
    [at],
  );
  return (
    <section class="point" aria-label={title}>
      <div class="grow">
        <h2>
          Revision {revision}
          {point === undefined && ", the latest"}
        </h2>
        {data?.time && (
          <p class="muted small">
            written <Time value={data.time} isExact />
          </p>
        )}
        {data?.clockWentBack && (
          <p class="small toned tone-warning">
            A clock went back over this time, so an earlier revision fits it, too.
          </p>
        )}
      </div>
      <LinkButton isSmall icon="folder" href={treeAt(scope, revision)}>
        Keys then
      </LinkButton>
      {onRollback && point !== undefined && (
        <Button isSmall icon="history" onClick={() => onRollback({ scope, to: revision })}>
          Roll back to here
        </Button>
      )}
    </section>
  );
}
