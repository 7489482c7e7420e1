import { Page } from "../../parts/page.tsx";

export function UsersView() {
  return <Page title="Users" />;
}
