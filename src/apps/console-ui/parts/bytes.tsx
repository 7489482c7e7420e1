import { formatBytes } from "../../../common/base/index.ts";

/** A size, as quordctl prints it. */
export function Bytes({ value }: { value: number }) {
  return (
    <span class="number" title={counted(value, "byte")}>
      {formatBytes(value)}
    </span>
  );
}

/** `1,234` */
export const formatNumber = (count: number): string => count.toLocaleString("en-US");

/** A count with its noun in the singular or the plural: `1 key`, `1,234 keys`. */
export function counted(count: number, one: string, many = `${one}s`): string {
  return `${formatNumber(count)} ${count === 1 ? one : many}`;
}
