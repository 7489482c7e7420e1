/** One service: its instances, failing ones first. */
import { useState } from "preact/hooks";
import { counted } from "../../../../common/base/index.ts";
import type {
  InstanceDetails,
  ServiceAnswer,
  StateCounts,
} from "../../../console/api/services-types.ts";
import { Button } from "../../parts/button.tsx";
import { formatNumber } from "../../parts/bytes.tsx";
import { Page } from "../../parts/page.tsx";
import { Filter, Pager } from "../../parts/pager.tsx";
import { Secret } from "../../parts/secret.tsx";
import { Empty, Loaded, Notice } from "../../parts/states.tsx";
import { Tabs } from "../../parts/tabs.tsx";
import { Text } from "../../parts/text.tsx";
import { Duration } from "../../parts/time.tsx";
import { href, navigate, useRoute } from "../../shell/router.ts";
import { useSession } from "../../shell/session.ts";
import { leaseText } from "../leases/lease-link.tsx";
import { useDirectory } from "./directory.ts";
import { DrainDialog } from "./drain.tsx";
import { BrokenNotice, HealthBadge, instancesIn, statesIn, Tags } from "./health.tsx";

export function ServicePage({ name }: { name: string }) {
  const route = useRoute();
  const params = {
    name,
    q: route.text("q"),
    health: route.text("health"),
    offset: route.number("offset"),
  };
  const load = useDirectory<ServiceAnswer>("/api/service", params);
  const [chosen, choose] = useState<InstanceDetails | undefined>(undefined);
  const counts = load.data?.counts;
  const needs = (
    <>
      read permission for the prefix <code>services</code>
    </>
  );
  return (
    <Page
      title={<Text value={name} />}
      parent={{ title: "Services", href: href("/services") }}
      summary={
        counts &&
        `${formatNumber(counts.passing)} of ${counted(instancesIn(counts), "instance")} passing`
      }
      actions={<Filter label="Filter instances" placeholder="Filter by address, tag or reason" />}
    >
      <Loaded load={load} needs={needs}>
        {(answer) => <Instances name={name} answer={answer} onChoose={choose} />}
      </Loaded>
      {chosen && (
        <DrainDialog
          service={name}
          instance={chosen}
          passingCount={counts?.passing}
          onDone={load.reload}
          onClose={() => choose(undefined)}
        />
      )}
    </Page>
  );
}

interface Chooser {
  /** The person wants to drain an instance, or to end its drain. */
  readonly onChoose: (instance: InstanceDetails) => void;
}

function Instances({ name, answer, onChoose }: Chooser & { name: string; answer: ServiceAnswer }) {
  const { counts, instances, broken } = answer;
  if (statesIn(counts).length === 0) {
    return (
      <>
        <BrokenNotice broken={broken} />
        <Empty
          icon="services"
          title="This service has no instance"
          command={`quordctl service run ${name} 10.0.0.7:80 -- ./server`}
        >
          An instance shows here as soon as it registers.
        </Empty>
      </>
    );
  }
  return (
    <>
      {counts.passing === 0 && (
        <Notice tone="danger">
          No instance is passing, so consumers of this service find no address.
        </Notice>
      )}
      <BrokenNotice broken={broken} />
      <HealthTabs counts={counts} />
      {instances.total === 0 ? (
        <Empty title="No instance matches">Change the filter, or choose All.</Empty>
      ) : (
        <ul class="instances" aria-label="Instances">
          {instances.items.map((each) => (
            <Instance key={each.address} instance={each} onChoose={onChoose} />
          ))}
        </ul>
      )}
      <Pager slice={instances} />
    </>
  );
}

function HealthTabs({ counts }: { counts: StateCounts }) {
  const route = useRoute();
  const selected = route.text("health") ?? "any";
  const all = {
    any: instancesIn(counts) + counts.absent,
    failing: 0,
    drained: 0,
    ...(counts as object),
  };
  const tabs = Object.entries(all)
    .filter(([id, count]) => count > 0 || id === selected)
    .map(([id, count]) => ({
      id,
      title: (
        <>
          {id === "any" ? "All" : id[0]!.toUpperCase() + id.slice(1)}{" "}
          <span class="muted number">{formatNumber(count)}</span>
        </>
      ),
    }));
  const select = (id: string) =>
    navigate(route.with({ health: id === "any" ? undefined : id, offset: undefined }));
  return <Tabs label="Health" tabs={tabs} selected={selected} onSelect={select} />;
}

function Instance({ instance, onChoose }: Chooser & { instance: InstanceDetails }) {
  const { address, health, tags, metadata, reason, failure, isMarked, lease } = instance;
  const { isReadOnly } = useSession();
  return (
    <li class="instance">
      <div class="instance-head">
        <strong class="mono">{address}</strong>
        <HealthBadge state={health} />
        <Since instance={instance} />
      </div>
      {!isReadOnly && (
        <Button isSmall icon={isMarked ? "play" : "pause"} onClick={() => onChoose(instance)}>
          {isMarked ? "Undrain" : "Drain"}
          <span class="unseen"> {address}</span>
        </Button>
      )}
      {health === "failing" && (
        <Reason tone="danger" title="Check" text={reason || "no reason was given"} />
      )}
      {health !== "failing" && reason !== "" && (
        <Reason tone="warning" title="Drain" text={reason} />
      )}
      {instance.isRegisteredAgain && (
        <Reason
          tone="danger"
          title="Traffic"
          text="It has registered again, so consumers that know nothing of drains still call it."
        />
      )}
      {failure !== undefined && (
        <Reason tone="danger" title="Check" text={failure || "it fails, too"} />
      )}
      <div class="service-tags">
        {health === "absent" && (
          <span class="muted">Drained, and nothing is registered at this address now.</span>
        )}
        <Tags tags={tags} />
        {Object.entries(metadata).map(([field, value]) => (
          <span key={field} class="instance-field">
            <Text class="muted" value={field} charactersMax={60} />{" "}
            <Secret name={field} values={[value]}>
              <Text value={value} charactersMax={200} />
            </Secret>
          </span>
        ))}
        {lease && (
          <a class="instance-field" href={href("/leases", { id: lease })}>
            <span class="muted">lease</span> {leaseText(lease)}
          </a>
        )}
      </div>
    </li>
  );
}

/**
 * How long the instance has been in its state. With etcd, which keeps no times, it shows the
 * revision instead.
 */
function Since({ instance: { sinceMs, sinceRevision } }: { instance: InstanceDetails }) {
  if (sinceMs > 0)
    return (
      <span class="muted small">
        for <Duration sinceMs={sinceMs} />
      </span>
    );
  return sinceRevision > 0 ? <span class="muted small">since revision {sinceRevision}</span> : null;
}

function Reason({ tone, title, text }: { tone: string; title: string; text: string }) {
  return (
    <p class={`instance-reason tone-${tone}`}>
      <span class="toned small">{title}</span>
      <Text class="mono" value={text} isMultiline />
    </p>
  );
}
