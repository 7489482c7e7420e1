import { Page } from "../../parts/page.tsx";

export function HistoryView() {
  return <Page title="History" />;
}
