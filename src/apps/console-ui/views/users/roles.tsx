/** The view Roles: the list, or one role. */
import { counted } from "../../../../common/base/index.ts";
import type { PageJson, RoleJson } from "../../../console/api/users-types.ts";
import { Page } from "../../parts/page.tsx";
import { Empty } from "../../parts/states.tsx";
import { type Column, Table } from "../../parts/table.tsx";
import { Text } from "../../parts/text.tsx";
import { href } from "../../shell/bytes.ts";
import { useRoute } from "../../shell/router.ts";
import { AuthNotice } from "./auth-switch.tsx";
import { Opener, useAuthLoad, useMayManage } from "./change-dialog.tsx";
import { NewRoleDialog } from "./dialogs.tsx";
import { LoadedIfRoot, Pager, SearchField } from "./listing.tsx";
import { Permission } from "./names.tsx";
import { RolePage } from "./role.tsx";

const COLUMNS: readonly Column<RoleJson>[] = [
  {
    title: "Role",
    cell: ({ name }) => (
      <a class="row-link" href={href("/roles", { name })}>
        <Text value={name} charactersMax={200} />
      </a>
    ),
  },
  {
    title: "Permissions",
    cell: ({ firstPermissions, permissionCount }) => (
      <div class="permissions">
        {firstPermissions.map((permission, at) => (
          <Permission key={at} permission={permission} />
        ))}
        {permissionCount === 0 && <span class="muted">none</span>}
        {permissionCount > firstPermissions.length && (
          <span class="muted">{counted(permissionCount, "permission")} in all</span>
        )}
      </div>
    ),
  },
];

export function RolesView() {
  const name = useRoute().text("name");
  return name ? <RolePage key={name} role={name} /> : <RoleList />;
}

function RoleList() {
  const route = useRoute();
  const q = route.text("q");
  const load = useAuthLoad<PageJson<RoleJson>>(
    href("/api/roles", { q, skip: route.number("skip") }),
  );
  const actions = useMayManage() && (
    <>
      <SearchField label="Search roles" />
      <Opener
        kind="primary"
        icon="plus"
        draft="adds a role"
        dialog={(onClose) => <NewRoleDialog onClose={onClose} />}
      >
        New role
      </Opener>
    </>
  );
  return (
    <Page title="Roles" actions={actions}>
      <AuthNotice />
      <LoadedIfRoot load={load}>
        {(page) =>
          page.total === 0 ? (
            <Empty icon="shield" title={q ? "No role has such a name" : "No roles yet"}>
              {q
                ? "Try a shorter part of it."
                : "A role permits its users to read or write certain keys. Create one for each kind of program."}
            </Empty>
          ) : (
            <>
              <Table
                label="Roles"
                columns={COLUMNS}
                rows={page.items}
                rowKey={({ name }) => name}
              />
              <Pager page={page} />
            </>
          )
        }
      </LoadedIfRoot>
    </Page>
  );
}
