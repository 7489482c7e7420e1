import { Page } from "../../parts/page.tsx";

export function ServicesView() {
  return <Page title="Services" />;
}
