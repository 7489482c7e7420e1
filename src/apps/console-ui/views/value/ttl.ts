const UNIT_SECONDS: Readonly<Record<string, number>> = { "": 1, s: 1, m: 60, h: 3600, d: 86_400 };

/** The seconds of a TTL as typed, such as `90`, `15m` or `7d`; undefined if it is not one. */
export function ttlSecondsOf(text: string): number | undefined {
  const [, count, unit] = /^(\d{1,10}) ?([smhd]?)$/.exec(text.trim()) ?? [];
  return Number(count) > 0 ? Number(count) * UNIT_SECONDS[unit!]! : undefined;
}
