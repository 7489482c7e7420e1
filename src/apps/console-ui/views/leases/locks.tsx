import { Page } from "../../parts/page.tsx";

export function LocksView() {
  return <Page title="Locks" />;
}
