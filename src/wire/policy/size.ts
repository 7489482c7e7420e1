const UNITS: ReadonlyMap<string, number> = new Map([
  ["", 1],
  ...["k", "m", "g", "t"].flatMap((unit, at): [string, number][] => [
    [unit, 1000 ** (at + 1)],
    [`${unit}i`, 1024 ** (at + 1)],
  ]),
]);

/** The bytes of a size such as `64MiB`, `1.5 GB`, `64Mi` or `4096`; undefined for other texts. */
export function parseSize(text: string): number | undefined {
  const [, digits, unit = ""] = /^(\d{1,16}(?:\.\d{1,9})?) ?([kmgt]i?)?b?$/i.exec(text) ?? [];
  return digits === undefined
    ? undefined
    : Math.round(Number(digits) * UNITS.get(unit.toLowerCase())!);
}

/** A size in powers of 1024 with at most one decimal, such as `64 MiB` or `1.5 KiB`. */
export function formatSize(bytes: number): string {
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  const exponent = units.findLastIndex((_, at) => at === 0 || bytes >= 1024 ** at);
  return `${Number((bytes / 1024 ** exponent).toFixed(1))} ${units[exponent]}`;
}
