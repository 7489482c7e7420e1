/** The dialogs for changes of users and roles that need input. */
import { useId } from "preact/hooks";
import type { Access, KeysJson, PageJson, RoleJson } from "../../../console/api/users-types.ts";
import { Field } from "../../parts/field.tsx";
import { Notice } from "../../parts/states.tsx";
import { Text, visibleText } from "../../parts/text.tsx";
import { href } from "../../shell/bytes.ts";
import { useDraft } from "../../shell/drafts.ts";
import { ChangeDialog, useAuthLoad } from "./change-dialog.tsx";
import { ACCESS_NAMES, KIND_NAMES } from "./names.tsx";

type Closable = { readonly onClose: () => void };

/** The state of an input field, as attributes to spread onto it. `draft` is for `useDraft`. */
export function useField<T extends string = string>(first = "" as T, draft?: string) {
  const [value, setValue] = useDraft(draft, first);
  return {
    value,
    onInput: (event: Event) => setValue((event.currentTarget as HTMLInputElement).value as T),
  };
}

function usePassword() {
  const [first, second] = [useField(), useField()];
  const isWrong = !first.value.startsWith(second.value);
  const fields = (
    <>
      <Field label="Password">
        <input type="password" autocomplete="new-password" autofocus {...first} />
      </Field>
      <Field label="Repeat it" error={isWrong && "The two passwords differ."}>
        <input type="password" autocomplete="new-password" {...second} />
      </Field>
    </>
  );
  return { fields, password: first.value === second.value ? first.value : "" };
}

export function NewUserDialog({ onClose }: Closable) {
  const name = useField<string>("", "new user's name");
  const { fields, password } = usePassword();
  const [hasPassword, setHasPassword] = useDraft("new user has a password", true);
  const user = name.value;
  return (
    <ChangeDialog
      title="New user"
      verb="Create user"
      change={{ kind: "add-user", user, ...(hasPassword && { password }) }}
      isIncomplete={user === "" || (hasPassword && password === "")}
      next={href("/users", { name: user })}
      onClose={onClose}
    >
      <Field label="Name">
        <input autofocus autocomplete="off" spellcheck={false} {...name} />
      </Field>
      {hasPassword && fields}
      <label class="row">
        <input
          type="checkbox"
          checked={!hasPassword}
          onChange={() => setHasPassword(!hasPassword)}
        />
        Signs in only with a client certificate of this name
      </label>
    </ChangeDialog>
  );
}

export function PasswordDialog({ user, onClose }: Closable & { user: string }) {
  const { fields, password } = usePassword();
  return (
    <ChangeDialog
      title={
        <>
          New password for <Text value={user} />
        </>
      }
      verb="Set password"
      change={{ kind: "set-password", user, password }}
      isIncomplete={password === ""}
      onClose={onClose}
    >
      <p class="muted">
        Programs with the old password are refused from then on. A user that was created without a
        password stays without one.
      </p>
      {fields}
    </ChangeDialog>
  );
}

export function NewRoleDialog({ onClose }: Closable) {
  const name = useField<string>("", "new role's name");
  const role = name.value;
  return (
    <ChangeDialog
      title="New role"
      verb="Create role"
      change={{ kind: "add-role", role }}
      isIncomplete={role === ""}
      next={href("/roles", { name: role })}
      onClose={onClose}
    >
      <Field label="Name">
        <input autofocus autocomplete="off" spellcheck={false} {...name} />
      </Field>
    </ChangeDialog>
  );
}

export function GrantRoleDialog({
  user,
  held,
  onClose,
}: Closable & { user: string; held: readonly string[] }) {
  const search = useField<string>("", `search for a role ${user}`);
  const group = useId();
  const [role, setRole] = useDraft(`chosen role ${user}`, "");
  const page = useAuthLoad<PageJson<RoleJson>>(
    href("/api/roles", { q: search.value || undefined }),
  ).data;
  // The role root can be granted without being created.
  const names = new Set([...(page?.items.map(({ name }) => name) ?? []), "root"]);
  const offered = [...names].filter((name) => !held.includes(name));
  return (
    <ChangeDialog
      title={
        <>
          Grant a role to <Text value={user} />
        </>
      }
      verb="Grant role"
      change={{ kind: "grant-role", user, role }}
      isIncomplete={!offered.includes(role)}
      onClose={onClose}
    >
      <input
        type="search"
        aria-label="Search roles"
        placeholder="Search roles"
        autofocus
        {...search}
      />
      <div class="choices" role="radiogroup" aria-label="Role">
        {offered.map((name) => (
          <label key={name}>
            <input
              type="radio"
              name={group}
              checked={name === role}
              onChange={() => setRole(name)}
              aria-label={visibleText(name)}
            />
            <Text value={name} charactersMax={200} />
          </label>
        ))}
      </div>
      <p class="muted small">
        Is one missing? Search for it, or <a href={href("/roles")}>create it</a>.
      </p>
      {role === "root" && (
        <Notice tone="warning">
          The role root may do everything, also change users and the cluster.
        </Notice>
      )}
    </ChangeDialog>
  );
}

export function GrantPermissionDialog({ role, onClose }: Closable & { role: string }) {
  const access = useField<Access>("read", `permission's access ${role}`);
  const kind = useField<KeysJson["kind"]>("prefix", `permission's kind ${role}`);
  const key = useField<string>("", `permission's key ${role}`);
  const end = useField<string>("", `permission's end ${role}`);
  const keys = { kind: kind.value, key: key.value, end: { key: end.value } };
  const [hasKey, hasEnd] = [keys.kind !== "all", keys.kind === "range"];
  const isOpenEnded = keys.kind === "prefix" && /[\p{L}\p{N}]$/u.test(keys.key);
  const options = (names: object) =>
    Object.entries(names).map(
      ([id, name]) =>
        id !== "none" && (
          <option key={id} value={id}>
            {name}
          </option>
        ),
    );
  return (
    <ChangeDialog
      title={
        <>
          Add a permission to <Text value={role} />
        </>
      }
      verb="Add permission"
      change={{ kind: "grant-permission", role, keys, access: access.value }}
      isIncomplete={(hasKey && keys.key === "") || (hasEnd && end.value === "")}
      onClose={onClose}
    >
      <Field
        label="Access"
        hint="This replaces the role's access to exactly these keys, if it has any."
      >
        <select {...access}>{options(ACCESS_NAMES)}</select>
      </Field>
      <Field label="Applies to">
        <select {...kind}>{options(KIND_NAMES)}</select>
      </Field>
      {hasKey && (
        <Field
          label={{ prefix: "Prefix", key: "Key" }[keys.kind as string] ?? "First key"}
          hint={
            isOpenEnded && (
              <>
                Without a slash at its end, this also covers{" "}
                <Text class="mono" value={`${keys.key}-other`} />.
              </>
            )
          }
        >
          <input class="mono" autofocus spellcheck={false} {...key} />
        </Field>
      )}
      {hasEnd && (
        <Field label="End" hint="The first key that is not covered.">
          <input class="mono" spellcheck={false} {...end} />
        </Field>
      )}
    </ChangeDialog>
  );
}
