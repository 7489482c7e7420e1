/** The frame of a view, and what goes into it. */
import type { ComponentChildren } from "preact";

interface Props {
  readonly title: ComponentChildren;
  /** A line under the title. */
  readonly summary?: ComponentChildren;
  /** Buttons and filters, at the right of the title. */
  readonly actions?: ComponentChildren;
  readonly children?: ComponentChildren;
}

/**
 * The frame of a view, with its title. `parent` adds a link to the list that the page belongs to.
 */
export function Page({
  title,
  summary,
  actions,
  parent,
  children,
}: Props & { parent?: { title: string; href: string } }) {
  return (
    <div class="page">
      <div class="page-head">
        <div class="page-title">
          {parent && (
            <a class="page-parent" href={parent.href}>
              {parent.title}
            </a>
          )}
          <h1>{title}</h1>
          {summary && <p class="muted">{summary}</p>}
        </div>
        {actions && <div class="row">{actions}</div>}
      </div>
      <div class="page-body">{children}</div>
    </div>
  );
}

/** A section with a border. A `Table` in it extends to the border. */
export function Card({ title, summary, actions, children }: Props) {
  return (
    <section class="card">
      <div class="card-head">
        <div class="grow">
          <h2>{title}</h2>
          {summary && <p class="muted">{summary}</p>}
        </div>
        {actions && <div class="row">{actions}</div>}
      </div>
      <div class="card-body stack">{children}</div>
    </section>
  );
}

/** Names with their values, side by side. Undefined values are left out. */
export function Facts({ facts }: { facts: Readonly<Record<string, ComponentChildren>> }) {
  return (
    <dl class="facts">
      {Object.entries(facts).map(
        ([name, value]) =>
          value !== undefined && (
            <div key={name}>
              <dt>{name}</dt>
              <dd>{value}</dd>
            </div>
          ),
      )}
    </dl>
  );
}
