/** The filter fields above the history. They only change the URL. */
import { Button } from "../../parts/button.tsx";
import { Field } from "../../parts/field.tsx";
import { ProblemNotice } from "../../parts/states.tsx";
import { visibleText } from "../../parts/text.tsx";
import { useAction } from "../../shell/api.ts";
import { href } from "../../shell/bytes.ts";
import { readPoint } from "../../shell/point.ts";
import { navigate, useRoute } from "../../shell/router.ts";
import { useSession } from "../../shell/session.ts";
import type { Scope } from "./scope.ts";

const LABELS = { by: "Author", since: "Since", until: "Until", from: "From", to: "To" } as const;
type Name = keyof typeof LABELS;

export function QueryForm({ scope, isComparing }: { scope: Scope; isComparing: boolean }) {
  const route = useRoute();
  const hasTimes = useSession().server === "quord";
  const names: Name[] = isComparing
    ? ["from", "to"]
    : hasTimes
      ? ["by", "since", "until"]
      : ["since", "until"];
  const path = scope.key ?? scope.prefix;
  const shown = (name: Name) => (name === "by" ? visibleText : localTime)(route.text(name) ?? "");
  const apply = useAction(async (form: FormData) => {
    const typed = (name: string) => form.get(name) as string;
    // A field shows escapes and local times, so one that nobody has touched keeps its exact value.
    const valueOf = async (name: Name) => {
      if (typed(name) === shown(name)) return route.text(name);
      if (typed(name).trim() === "") return name === "from" ? "" : undefined;
      return name === "by" ? typed(name) : await readPoint(typed(name));
    };
    const values = await Promise.all(names.map(async (name) => [name, await valueOf(name)]));
    const keys = typed("path") === visibleText(path) ? path : typed("path");
    navigate(
      href("/history", {
        [keys.length > 0 ? typed("kind") : "prefix"]: keys,
        ...Object.fromEntries(values),
      }),
    );
  });
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    void apply.run(new FormData(event.currentTarget as HTMLFormElement));
  };
  const point = hasTimes ? "e.g. 15m ago, 10:05" : "a revision";
  const hints: Record<Name, string> = {
    by: "anybody",
    since: point,
    until: "now",
    from: point,
    to: "now",
  };
  return (
    <>
      <form class="history-form" onSubmit={submit}>
        <ScopeFields scope={scope} />
        {names.map((name) => (
          <Field key={name} label={LABELS[name]}>
            <input
              name={name}
              placeholder={hints[name]}
              defaultValue={shown(name)}
              spellcheck={false}
            />
          </Field>
        ))}
        <Button type="submit" isBusy={apply.isBusy}>
          Apply
        </Button>
      </form>
      <ProblemNotice problem={apply.problem} />
    </>
  );
}

function ScopeFields({ scope }: { scope: Scope }) {
  const path = scope.key ?? scope.prefix;
  return (
    <>
      <Field label="Show">
        <select name="kind">
          <option value="prefix">Prefix</option>
          <option value="key" selected={scope.key !== undefined}>
            One key
          </option>
        </select>
      </Field>
      <Field label="Name">
        <input
          name="path"
          class="mono"
          placeholder="all keys"
          defaultValue={visibleText(path)}
          spellcheck={false}
        />
      </Field>
    </>
  );
}

/** Shows a time in UTC as local time. A revision, or any other text, is shown unchanged. */
function localTime(point: string): string {
  const date = new Date(point);
  if (!point.endsWith("Z") || Number.isNaN(date.getTime())) return visibleText(point);
  const wall = new Date(date.getTime() - date.getTimezoneOffset() * 60_000);
  return wall.toISOString().slice(0, 19).replace("T", " ");
}
