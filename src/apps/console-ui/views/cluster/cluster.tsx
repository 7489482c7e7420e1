import type { ClusterInfo } from "../../../console/api/cluster-types.ts";
import { Page } from "../../parts/page.tsx";
import { Loaded } from "../../parts/states.tsx";
import { Tabs } from "../../parts/tabs.tsx";
import { getJson, usePoll } from "../../shell/api.ts";
import { href, navigate, useRoute } from "../../shell/router.ts";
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

/** Kept while other views are open, so that the charts go on after a look at the keys. */
let samples: readonly Sample[] = [];

async function loadCluster(signal: AbortSignal): Promise<ClusterInfo> {
  const info = await getJson<ClusterInfo>("/api/cluster", {}, signal);
  samples = withSample(samples, info);
  return info;
}

export function ClusterView() {
  const asked = useRoute().text("tab");
  const tab = TABS.find(({ id }) => id === asked)?.id ?? "health";
  const load = usePoll(loadCluster, [], POLL_MS);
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
        <Loaded load={load}>{({ holders = [] }) => <Holders holders={holders} />}</Loaded>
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
                  <Charts members={info.members} samples={samples} />
                </>
              )}
            </>
          )}
        </Loaded>
      )}
    </Page>
  );
}
