import { Page } from "../../parts/page.tsx";

export function LeasesView() {
  return <Page title="Leases" />;
}
