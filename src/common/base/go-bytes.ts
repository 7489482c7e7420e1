/** A number of bytes in powers of 1000, as Go's humanize prints it: `20 kB`, `2.1 GB`. */
export function formatBytes(bytes: number): string {
  if (bytes < 10) return `${bytes} B`;
  const exponent = Math.floor(Math.log(bytes) / Math.log(1000));
  const value = Math.floor((bytes / 1000 ** exponent) * 10 + 0.5) / 10;
  const unit = ["B", "kB", "MB", "GB", "TB", "PB", "EB"][exponent]!;
  return `${value < 10 ? value.toFixed(1) : roundToEven(value)} ${unit}`;
}

/** Rounds to the nearest whole number, and halves to the even one, as Go does. */
function roundToEven(value: number): number {
  const floor = Math.floor(value);
  if (value - floor !== 0.5) return Math.round(value);
  return floor % 2 === 0 ? floor : floor + 1;
}
