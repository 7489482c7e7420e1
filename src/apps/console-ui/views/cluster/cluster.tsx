import { Page } from "../../parts/page.tsx";

export function ClusterView() {
  return <Page title="Cluster" />;
}
