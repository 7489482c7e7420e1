import { Page } from "../../parts/page.tsx";

export function KeysView() {
  return <Page title="Keys" />;
}
