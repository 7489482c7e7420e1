import type {
  HoldersJson,
  PermissionJson,
  RolePermissionsJson,
} from "../../../console/api/users-types.ts";
import { Card, Page } from "../../parts/page.tsx";
import { Empty, Loaded } from "../../parts/states.tsx";
import { type Column, Table } from "../../parts/table.tsx";
import { Text } from "../../parts/text.tsx";
import { href } from "../../shell/bytes.ts";
import { useRoute } from "../../shell/router.ts";
import { AuthNotice } from "./auth-switch.tsx";
import { ChangeDialog, Opener, useAuthLoad, useMayManage } from "./change-dialog.tsx";
import { GrantPermissionDialog } from "./dialogs.tsx";
import { LoadedIfRoot, Pager } from "./listing.tsx";
import { AccessBadge, Keys, NameLinks, Permission } from "./names.tsx";

export function RolePage({ role }: { role: string }) {
  const load = useAuthLoad<RolePermissionsJson>(
    href("/api/role", { name: role, skip: useRoute().number("skip") }),
  );
  const mayManage = useMayManage();
  // The role root may do everything, whatever permissions are stored for it.
  const mayEdit = mayManage && role !== "root";
  const remove = (onClose: () => void) => (
    <ChangeDialog
      title={
        <>
          Delete the role <Text value={role} />?
        </>
      }
      verb="Delete role"
      change={{ kind: "delete-role", role }}
      isDangerous
      next={href("/roles")}
      onClose={onClose}
    >
      <p>These users lose it:</p>
      <Holders role={role} />
    </ChangeDialog>
  );
  return (
    <Page
      parent={{ title: "Roles", href: href("/roles") }}
      title={<Text value={role} charactersMax={200} />}
      actions={
        load.data &&
        mayEdit && (
          <Opener icon="trash" dialog={remove}>
            Delete
          </Opener>
        )
      }
    >
      <AuthNotice />
      <LoadedIfRoot load={load}>
        {(page) => (
          <>
            <Permissions role={role} page={page} mayEdit={mayEdit} />
            {mayManage && (
              <Card title="Users with this role">
                <Holders role={role} />
              </Card>
            )}
          </>
        )}
      </LoadedIfRoot>
    </Page>
  );
}

interface PermissionsProps {
  readonly role: string;
  readonly page: RolePermissionsJson;
  readonly mayEdit: boolean;
}

function Permissions({ role, page, mayEdit }: PermissionsProps) {
  const revoke = (permission: PermissionJson) => (onClose: () => void) => (
    <ChangeDialog
      title="Revoke this permission?"
      verb="Revoke permission"
      change={{ kind: "revoke-permission", role, keys: permission.keys }}
      isDangerous
      onClose={onClose}
    >
      <Permission permission={permission} />
      <p>
        The users of{" "}
        <b>
          <Text value={role} />
        </b>{" "}
        lose it, unless another role gives it to them.
      </p>
    </ChangeDialog>
  );
  const columns: Column<PermissionJson>[] = [
    { title: "Keys", cell: ({ keys }) => <Keys keys={keys} /> },
    { title: "Access", cell: ({ access }) => <AccessBadge access={access} /> },
    {
      title: "Actions",
      isRight: true,
      isTitleHidden: true,
      cell: (row) =>
        mayEdit && (
          <Opener kind="quiet" isSmall dialog={revoke(row)}>
            Revoke
          </Opener>
        ),
    },
  ];
  const add = mayEdit && (
    <Opener
      isSmall
      icon="plus"
      draft={`adds a permission ${role}`}
      dialog={(onClose) => <GrantPermissionDialog role={role} onClose={onClose} />}
    >
      Add a permission
    </Opener>
  );
  return (
    <Card
      title="Permissions"
      summary={role === "root" && "The role root may do everything. That cannot be changed."}
      actions={add}
    >
      {page.total === 0 ? (
        <Empty icon="key" title="No permissions yet">
          Add one for a prefix, a key or a range.
        </Empty>
      ) : (
        <Table
          label="Permissions"
          columns={columns}
          rows={page.items}
          rowKey={(row) => JSON.stringify(row)}
        />
      )}
      <Pager page={page} />
    </Card>
  );
}

function Holders({ role }: { role: string }) {
  const skip = useRoute().number("users");
  const load = useAuthLoad<HoldersJson>(href("/api/holders", { role, skip }));
  return (
    <Loaded load={load} needs="the role root">
      {(page) => (
        <>
          {page.items.length === 0 ? (
            <p class="muted">
              {skip || page.next ? "Nobody on this page." : "Nobody."} Grant it on the page of a{" "}
              <a href={href("/users")}>user</a>.
            </p>
          ) : (
            <NameLinks path="/users" names={page.items} />
          )}
          <Pager page={page} parameter="users" />
        </>
      )}
    </Loaded>
  );
}
