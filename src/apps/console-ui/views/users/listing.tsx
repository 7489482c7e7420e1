/** What the lists of users and of roles share. */
import type { ComponentChildren } from "preact";
import type { PageJson } from "../../../console/api/users-types.ts";
import { LinkButton } from "../../parts/button.tsx";
import { formatNumber } from "../../parts/bytes.tsx";
import { Empty, Loaded } from "../../parts/states.tsx";
import type { Load } from "../../shell/api.ts";
import { href } from "../../shell/bytes.ts";
import { navigate, useRoute } from "../../shell/router.ts";
import { useSession } from "../../shell/session.ts";

export function SearchField({ label }: { label: string }) {
  const route = useRoute();
  const search = (q: string) =>
    navigate(route.with({ q: q || undefined, skip: undefined }), { replace: true });
  return (
    <input
      type="search"
      aria-label={label}
      placeholder={label}
      value={route.text("q") ?? ""}
      onInput={(event) => search(event.currentTarget.value)}
    />
  );
}

/** Links to other pages of a list. The position in the list is the URL parameter `parameter`. */
export function Pager({
  page,
  parameter = "skip",
}: {
  page: PageJson<unknown>;
  parameter?: string;
}) {
  const route = useRoute();
  const skip = route.number(parameter) ?? 0;
  if (skip === 0 && page.next === undefined) return null;
  return (
    <div class="row">
      <span class="muted grow">
        Up to {formatNumber(page.next ?? page.total)} of {formatNumber(page.total)}
      </span>
      {skip > 0 && (
        <LinkButton href={route.with({ [parameter]: undefined })}>First page</LinkButton>
      )}
      {page.next !== undefined && (
        <LinkButton href={route.with({ [parameter]: page.next })}>Next page</LinkButton>
      )}
    </div>
  );
}

/** As `Loaded`, but a user who is denied gets a link to their own rights. */
export function LoadedIfRoot<T>({
  load,
  children,
}: {
  load: Load<T>;
  children: (data: T) => ComponentChildren;
}) {
  const { user } = useSession();
  if (load.problem?.status !== 403) return <Loaded load={load}>{children}</Loaded>;
  const own = user !== undefined && (
    <LinkButton icon="user" href={href("/users", { name: user })}>
      See your own rights
    </LinkButton>
  );
  return (
    <Empty icon="lock" title="You may not see this" action={own}>
      Other users and their roles need the role root.
      {user === undefined &&
        " Start the console with --user, or open /users?name= with the name in your certificate."}
    </Empty>
  );
}
