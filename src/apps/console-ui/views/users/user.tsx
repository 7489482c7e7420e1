import type { UserRightsJson } from "../../../console/api/users-types.ts";
import { LinkButton } from "../../parts/button.tsx";
import { Card, Page } from "../../parts/page.tsx";
import { Text, visibleText } from "../../parts/text.tsx";
import { href } from "../../shell/bytes.ts";
import { useRoute } from "../../shell/router.ts";
import { useSession } from "../../shell/session.ts";
import { AuthNotice } from "./auth-switch.tsx";
import { ChangeDialog, Opener, useAuthLoad, useMayManage } from "./change-dialog.tsx";
import { GrantRoleDialog, PasswordDialog } from "./dialogs.tsx";
import { LoadedIfRoot } from "./listing.tsx";
import { NameLinks } from "./names.tsx";
import { KeyCheck, Rights } from "./rights.tsx";

export function UserPage({ user }: { user: string }) {
  const session = useSession();
  const load = useAuthLoad<UserRightsJson>(
    href("/api/user", { name: user, skip: useRoute().number("skip") }),
  );
  const mayManage = useMayManage();
  const remove = (onClose: () => void) => (
    <ChangeDialog
      title={
        <>
          Delete the user <Text value={user} />?
        </>
      }
      verb="Delete user"
      change={{ kind: "delete-user", user }}
      isDangerous
      next={href("/users")}
      onClose={onClose}
    >
      <p>Programs that sign in as this user are refused from then on. Keys and roles stay.</p>
    </ChangeDialog>
  );
  const actions = load.data && mayManage && (
    <>
      {session.server === "quord" && (
        <LinkButton icon="history" href={href("/history", { by: user })}>
          Changes
        </LinkButton>
      )}
      <Opener icon="key" dialog={(onClose) => <PasswordDialog user={user} onClose={onClose} />}>
        Password
      </Opener>
      <Opener icon="trash" dialog={remove}>
        Delete
      </Opener>
    </>
  );
  return (
    <Page
      parent={{ title: "Users", href: href("/users") }}
      title={<Text value={user} charactersMax={200} />}
      summary={user === session.user && "This is you."}
      actions={actions}
    >
      <AuthNotice />
      <LoadedIfRoot load={load}>
        {(rights) => (
          <>
            <Roles user={user} roles={rights.roles} mayManage={mayManage} />
            <Rights rights={rights} />
            <KeyCheck user={user} />
          </>
        )}
      </LoadedIfRoot>
    </Page>
  );
}

function Roles({
  user,
  roles,
  mayManage,
}: {
  user: string;
  roles: readonly string[];
  mayManage: boolean;
}) {
  const revoke = (role: string) => (onClose: () => void) => (
    <ChangeDialog
      title="Revoke this role?"
      verb="Revoke role"
      change={{ kind: "revoke-role", user, role }}
      isDangerous
      onClose={onClose}
    >
      <p>
        <b>
          <Text value={user} />
        </b>{" "}
        loses the rights that only{" "}
        <b>
          <Text value={role} />
        </b>{" "}
        gives.
      </p>
    </ChangeDialog>
  );
  const grant = mayManage && (
    <Opener
      isSmall
      icon="plus"
      draft={`grants a role ${user}`}
      dialog={(onClose) => <GrantRoleDialog user={user} held={roles} onClose={onClose} />}
    >
      Grant a role
    </Opener>
  );
  return (
    <Card title="Roles" actions={grant}>
      <div class="row">
        {roles.length === 0 && <p class="muted">This user has no role.</p>}
        {roles.map((role) => (
          <span key={role} class="held-role">
            <NameLinks path="/roles" names={[role]} />
            {mayManage && (
              <Opener
                kind="quiet"
                isSmall
                icon="close"
                label={`Revoke ${visibleText(role)}`}
                dialog={revoke(role)}
              />
            )}
          </span>
        ))}
      </div>
    </Card>
  );
}
