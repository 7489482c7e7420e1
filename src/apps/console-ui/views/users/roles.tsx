import { Page } from "../../parts/page.tsx";

export function RolesView() {
  return <Page title="Roles" />;
}
