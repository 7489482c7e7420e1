/** Long lists whose filter and page are in the URL. */
import { useRef } from "preact/hooks";
import type { Slice } from "../../console/api/services-types.ts";
import type { Load } from "../shell/api.ts";
import { navigate, useRoute } from "../shell/router.ts";
import { Button } from "./button.tsx";
import { formatNumber } from "./bytes.tsx";

/** Buttons that change the URL parameter `offset`. Renders nothing for a list of one page. */
export function Pager({ slice }: { slice: Slice<unknown> }) {
  const route = useRoute();
  const { offset, pageSize, total, items } = slice;
  if (items.length === total) return null;
  const end = offset + items.length;
  const go = (to: number) => () => navigate(route.with({ offset: to > 0 ? to : undefined }));
  return (
    <nav class="row" aria-label="Pages">
      <span class="grow muted number">
        {formatNumber(offset + 1)}–{formatNumber(end)} of {formatNumber(total)}
      </span>
      <Button
        icon="chevron-left"
        label="Previous page"
        disabled={offset === 0}
        onClick={go(offset - pageSize)}
      />
      <Button icon="chevron-right" label="Next page" disabled={end >= total} onClick={go(end)} />
    </nav>
  );
}

/** Sets the parameter `q` as the person types, and goes back to the first page. */
export function Filter({ label, placeholder }: { label: string; placeholder: string }) {
  const route = useRoute();
  const change = (text: string) =>
    navigate(route.with({ q: text || undefined, offset: undefined, from: undefined }), {
      replace: true,
    });
  return (
    <input
      type="search"
      class="list-filter"
      aria-label={label}
      placeholder={placeholder}
      spellcheck={false}
      value={route.text("q") ?? ""}
      onInput={(event) => change(event.currentTarget.value)}
    />
  );
}

/**
 * Returns `load`, but with the previous data while new data is loading, so that a list does not
 * blink between two pages. A failure without data clears the previous data.
 */
export function useLastLoaded<T>(load: Load<T>): Load<T> {
  const last = useRef<T | undefined>(undefined);
  if (load.data !== undefined || load.problem !== undefined) last.current = load.data;
  return { ...load, data: last.current };
}
