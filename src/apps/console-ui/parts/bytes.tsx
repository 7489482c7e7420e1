import { counted, formatBytes } from "../../../common/base/index.ts";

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
