import type { ClusterInfo } from "../../../console/api/cluster-types.ts";
import { Page } from "../../parts/page.tsx";
import { Loaded } from "../../parts/states.tsx";
import { Tabs } from "../../parts/tabs.tsx";
import { getJson, type Load, lost, usePoll } from "../../shell/api.ts";
import { href, navigate, useRoute } from "../../shell/router.ts";
import { useStore } from "../../shell/store.ts";
import { UserStore } from "../../shell/user-state.ts";
import { Activity } from "./activity.tsx";
import { Charts } from "./charts.tsx";
import "./cluster.css";
import { Findings } from "./findings.tsx";
import { Holders } from "./holders.tsx";
import { Figures, Members } from "./members.tsx";
import { type Sample, withSample } from "./series.ts";
import { Snapshot } from "./snapshot.tsx";
import { Space } from "./space.tsx";

const POLL_MS = 2000;

const TABS = [
  { id: "health", title: "Health" },
  { id: "activity", title: "Activity" },
  { id: "space", title: "Space" },
  { id: "holders", title: "Holders" },
] as const;

const UNCHECKED: ClusterInfo = {
  timeMs: 0,
  verdict: "unknown",
  findings: [],
  unchecked: [
    {
      what: "The members",
      cause: "no answer arrives, as when the cluster has no quorum; run `quordctl doctor`",
    },
  ],
  members: [],
  alarms: [],
};

/** Kept while other views are open, so that the charts go on after a look at the keys. */
const samples = new UserStore<readonly Sample[]>(() => []);

async function loadCluster(signal: AbortSignal): Promise<ClusterInfo> {
  const info = await getJson<ClusterInfo>("/api/cluster", {}, signal);
  samples.set(withSample(samples.value, info));
  return info;
}

/**
 * The cluster as it is now. Unlike the data of other views, an old answer is not kept while the
 * cluster is unreachable: it would go on calling the cluster healthy.
 */
function useCluster(): Load<ClusterInfo> {
  const load = usePoll(loadCluster, [], POLL_MS);
  const isLost = useStore(lost) !== undefined;
  const verdict = load.data?.verdict;
  // The probe may notice an outage many seconds before this view's request fails.
  const isContradicted = isLost && (verdict === "healthy" || verdict === "warning");
  return load.problem?.isTransient || isContradicted ? { ...load, data: UNCHECKED } : load;
}

export function ClusterView() {
  const asked = useRoute().text("tab");
  const tab = TABS.find(({ id }) => id === asked)?.id ?? "health";
  const load = useCluster();
  const select = (id: string) =>
    navigate(href("/cluster", { tab: id === "health" ? undefined : id }));
  const actions = (
    <>
      <Tabs label="Parts of the cluster's state" tabs={TABS} selected={tab} onSelect={select} />
      <Snapshot members={load.data?.members ?? []} />
    </>
  );
  return (
    <Page title="Cluster" actions={actions}>
      {tab === "activity" && <Activity />}
      {tab === "space" && <Space members={load.data?.members ?? []} />}
      {tab === "holders" && (
        <Loaded load={load}>
          {(info) =>
            info === UNCHECKED ? <Findings info={info} /> : <Holders holders={info.holders ?? []} />
          }
        </Loaded>
      )}
      {tab === "health" && (
        <Loaded load={load}>
          {(info) => (
            <>
              <Findings info={info} />
              {info.members.length > 0 && (
                <>
                  <Figures info={info} />
                  <Members members={info.members} />
                  <Charts members={info.members} samples={samples.value} />
                </>
              )}
            </>
          )}
        </Loaded>
      )}
    </Page>
  );
}
