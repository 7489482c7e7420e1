import type { ButtonHTMLAttributes, ComponentChildren } from "preact";
import { Icon, type IconName } from "./icons.tsx";
import { toast } from "./toast.tsx";

interface Look {
  /**
   * Use one `primary` per view or dialog. `danger` is for destructive actions. `quiet` has no
   * border.
   */
  readonly kind?: "plain" | "primary" | "danger" | "quiet";
  readonly icon?: IconName;
  /** The name of a button that shows only its icon. */
  readonly label?: string;
  readonly isSmall?: boolean;
  readonly class?: string;
  readonly children?: ComponentChildren;
}

type Props = Look &
  Omit<ButtonHTMLAttributes<HTMLButtonElement>, keyof Look> & { readonly isBusy?: boolean };

export function Button({
  kind,
  icon,
  label,
  isSmall,
  class: more,
  children,
  isBusy = false,
  ...rest
}: Props) {
  return (
    <button
      type="button"
      class={classOf(kind, isSmall, more)}
      aria-label={label}
      title={label}
      aria-busy={isBusy}
      {...(rest as object)}
      // A busy button ignores clicks instead of being disabled, which would take its focus away.
      {...(isBusy && { onClick: (event: Event) => event.preventDefault() })}
    >
      {isBusy ? <span class="spinner" /> : icon && <Icon name={icon} />}
      {children}
    </button>
  );
}

/** A link that looks like a button. */
export function LinkButton({
  kind,
  icon,
  label,
  isSmall,
  class: more,
  children,
  href,
}: Look & { href: string }) {
  return (
    <a class={classOf(kind, isSmall, more)} href={href} aria-label={label} title={label}>
      {icon && <Icon name={icon} />}
      {children}
    </a>
  );
}

export function CopyButton({ text, label }: { text: string; label: string }) {
  const copy = () =>
    navigator.clipboard.writeText(text).then(
      () => toast("Copied"),
      () => toast("The browser does not allow copying.", { tone: "danger" }),
    );
  return <Button kind="quiet" isSmall icon="copy" label={label} onClick={copy} />;
}

function classOf(kind: Look["kind"] = "plain", isSmall = false, more = ""): string {
  return `button button-${kind} ${isSmall ? "button-small" : ""} ${more}`;
}
