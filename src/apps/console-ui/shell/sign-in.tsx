import { type ComponentChildren, Fragment, type VNode } from "preact";
import type { Ending } from "../../console/api/session-types.ts";
import { Button } from "../parts/button.tsx";
import { Field } from "../parts/field.tsx";
import { Logo } from "../parts/icons.tsx";
import { Loading, Notice, ProblemNotice } from "../parts/states.tsx";
import { type Problem, useAction } from "./api.ts";
import { entry, type Interruption, ownerOf, signIn } from "./session.ts";
import { useStore } from "./store.ts";

const ENDINGS: Readonly<Record<Ending | "unknown", string>> = {
  idle: "it was not used for too long",
  old: "it has reached its time limit",
  evicted: "too many newer sessions were opened",
  refused: "the password or the user has changed, or authentication is off",
  "signed-out": "you have signed out",
  unknown: "the console no longer knows it, as after a restart",
};

/** Shows its children if there is a session, and otherwise the sign-in page. */
export function SignedIn({ children }: { children: ComponentChildren }) {
  const state = useStore(entry);
  if (state.kind === "in") return <Fragment key={ownerOf(state.session)}>{children}</Fragment>;
  if (state.kind === "unknown") return <Loading />;
  if (state.kind === "blocked") return <Blocked problem={state.problem} />;
  const Form = state.isTeam ? PasswordForm : NeedsLink;
  return (
    <main class="sign-in">
      <Form>{state.interruption && <Interrupted {...state.interruption} />}</Form>
    </main>
  );
}

function Interrupted({ ending, hasDrafts }: Interruption): VNode {
  return (
    <div role="status">
      <Notice tone="warning">
        Your session has ended: {ENDINGS[ending ?? "unknown"]}.{" "}
        {hasDrafts && "Your unsaved changes come back for the same user. Do not reload this tab."}
      </Notice>
    </div>
  );
}

function Blocked({ problem }: { problem: Problem }) {
  return (
    <main class="sign-in">
      <div class="stack">
        <Logo />
        <h1>The console cannot open</h1>
        <ProblemNotice problem={problem} />
      </div>
    </main>
  );
}

function NeedsLink({ children }: { children: ComponentChildren }) {
  return (
    <div class="stack">
      <Logo />
      <h1>This tab needs a new link</h1>
      {children}
      <p class="muted">
        A link works once, and lasts while a tab of it is open. For another, press Enter where{" "}
        <code>quordctl console</code> runs, or type <code>console</code> in <code>quord dev</code>.
      </p>
    </div>
  );
}

function PasswordForm({ children }: { children: ComponentChildren }) {
  const { run, isBusy, problem } = useAction((form: FormData) =>
    signIn({ name: form.get("name") as string, password: form.get("password") as string }),
  );
  const submit = (event: Event) => {
    event.preventDefault();
    void run(new FormData(event.currentTarget as HTMLFormElement));
  };
  return (
    <form class="stack" onSubmit={submit}>
      <Logo />
      <div>
        <h1>Sign in</h1>
        <p class="muted">Use your own user of the cluster.</p>
      </div>
      {children}
      {!isSecureContext && (
        <Notice tone="warning">
          This address has no TLS, so your password would travel in clear. Let the proxy serve
          https://, and give that address to the console as its --external-url.
        </Notice>
      )}
      <Field label="User">
        <input name="name" autocomplete="username" autocapitalize="off" required autofocus />
      </Field>
      <Field label="Password">
        <input name="password" type="password" autocomplete="current-password" required />
      </Field>
      <ProblemNotice problem={problem} />
      <Button kind="primary" type="submit" isBusy={isBusy}>
        Sign in
      </Button>
    </form>
  );
}
