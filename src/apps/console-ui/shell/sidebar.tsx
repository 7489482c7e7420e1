import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { Badge } from "../parts/badge.tsx";
import { Button } from "../parts/button.tsx";
import { Icon, Logo } from "../parts/icons.tsx";
import { Text } from "../parts/text.tsx";
import { toast } from "../parts/toast.tsx";
import { useAction } from "./api.ts";
import type { View } from "./app.tsx";
import { hasUnsaved } from "./drafts.ts";
import { href } from "./router.ts";
import { signOut, useSession } from "./session.ts";
import { useStore } from "./store.ts";
import { isDark, switchTheme } from "./theme.ts";

export function Sidebar({ views, current }: { views: readonly View[]; current: View | undefined }) {
  const [isOpen, setOpen] = useState(false);
  useEffect(() => setOpen(false), [current]);
  return (
    <header class="sidebar" data-open={isOpen}>
      <button type="button" class="skip" onClick={() => document.querySelector("main")!.focus()}>
        Skip to the content
      </button>
      <div class="sidebar-top">
        <a class="brand" href={href("/keys")}>
          <Logo /> quord
        </a>
        {useSession().isReadOnly && <Badge tone="warning">read only</Badge>}
        <Button
          class="sidebar-fold"
          kind="quiet"
          icon={isOpen ? "close" : "menu"}
          label="Menu"
          aria-expanded={isOpen}
          onClick={() => setOpen(!isOpen)}
        />
      </div>
      <nav aria-label="Views">
        {[...Map.groupBy(views, ({ group }) => group)].map(([group, members]) => (
          <div key={group} class="sidebar-group">
            <p>{group}</p>
            {members.map((view) => (
              <a
                key={view.path}
                href={href(view.path)}
                aria-current={view === current ? "page" : undefined}
              >
                <Icon name={view.icon} />
                {view.title}
              </a>
            ))}
          </div>
        ))}
      </nav>
      <Connection />
    </header>
  );
}

function Connection() {
  const { user, endpoints, server, version, isTeam } = useSession();
  const dark = useStore(isDark);
  return (
    <div class="sidebar-foot">
      <div class="sidebar-cluster" title={endpoints.join("\n")}>
        <p class="truncate">
          {server}
          {version !== "" && (server === "etcd" ? ` ${version}` : ` · API ${version}`)}
        </p>
        <p class="truncate muted">
          {endpoints[0]?.replace(/^https?:\/\//, "")}
          {endpoints.length > 1 && ` +${endpoints.length - 1}`}
        </p>
      </div>
      <div class="sidebar-person">
        <Icon name="user" />
        <span class="truncate grow">{user ? <Text value={user} /> : "no user"}</span>
        <Button
          kind="quiet"
          icon={dark ? "sun" : "moon"}
          label={dark ? "Switch to the light theme" : "Switch to the dark theme"}
          onClick={switchTheme}
        />
        {isTeam && <SignOutButton />}
      </div>
    </div>
  );
}

const NOT_SIGNED_OUT =
  "You are still signed in, because the console has not confirmed the sign-out. Try again.";

function SignOutButton(): VNode {
  const { run, isBusy } = useAction(async () => {
    if (hasUnsaved() && !confirm("Discard your unsaved changes, and sign out?")) return;
    await signOut().catch(() => toast(NOT_SIGNED_OUT, { tone: "danger" }));
  });
  return <Button kind="quiet" icon="exit" label="Sign out" isBusy={isBusy} onClick={run} />;
}
