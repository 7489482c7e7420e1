/** The view Users: the list, or one user. */
import type { PageJson, UserJson } from "../../../console/api/users-types.ts";
import { Badge } from "../../parts/badge.tsx";
import { Page } from "../../parts/page.tsx";
import { Empty } from "../../parts/states.tsx";
import { type Column, Table } from "../../parts/table.tsx";
import { Text } from "../../parts/text.tsx";
import { href } from "../../shell/bytes.ts";
import { useRoute } from "../../shell/router.ts";
import { useSession } from "../../shell/session.ts";
import { AuthNotice } from "./auth-switch.tsx";
import { Opener, useAuthLoad, useMayManage } from "./change-dialog.tsx";
import { NewUserDialog } from "./dialogs.tsx";
import { LoadedIfRoot, Pager, SearchField } from "./listing.tsx";
import { NameLinks } from "./names.tsx";
import { UserPage } from "./user.tsx";

export function UsersView() {
  const name = useRoute().text("name");
  return name ? <UserPage key={name} user={name} /> : <UserList />;
}

function UserList() {
  const route = useRoute();
  const { user } = useSession();
  const q = route.text("q");
  const load = useAuthLoad<PageJson<UserJson>>(
    href("/api/users", { q, skip: route.number("skip") }),
  );
  const mayManage = useMayManage();
  const columns: Column<UserJson>[] = [
    {
      title: "User",
      cell: ({ name }) => (
        <>
          <a class="row-link" href={href("/users", { name })}>
            <Text value={name} charactersMax={200} />
          </a>{" "}
          {name === user && <Badge tone="accent">you</Badge>}
        </>
      ),
    },
    {
      title: "Roles",
      cell: ({ roles }) =>
        roles.length === 0 ? (
          <span class="muted">none</span>
        ) : (
          <NameLinks path="/roles" names={roles} />
        ),
    },
  ];
  const actions = mayManage && (
    <>
      <SearchField label="Search users" />
      <Opener
        kind="primary"
        icon="plus"
        draft="adds a user"
        dialog={(onClose) => <NewUserDialog onClose={onClose} />}
      >
        New user
      </Opener>
    </>
  );
  return (
    <Page title="Users" actions={actions}>
      <AuthNotice hasSwitch={mayManage} />
      <LoadedIfRoot load={load}>
        {(page) =>
          page.total === 0 ? (
            <Empty icon="user" title={q ? "No user has such a name" : "No users yet"}>
              {q
                ? "Try a shorter part of it."
                : "Create the user root, grant it the role root, and turn authentication on."}
            </Empty>
          ) : (
            <>
              <Table
                label="Users"
                columns={columns}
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
