import { setTimeout as sleep } from "node:timers/promises";

/** Waits until a condition holds. The limit only turns a hang into a failure. */
export async function until(holds: () => unknown, timeoutMs = 60_000): Promise<void> {
  const end = performance.now() + timeoutMs;
  while (!(await holds())) {
    if (performance.now() > end) throw new Error(`never came true: ${holds}`);
    await sleep(10);
  }
}

/** The sum of the series of a metric whose name and labels match. */
export async function metric(url: string, series: RegExp): Promise<number> {
  const lines = (await (await fetch(`http://${url}`)).text()).split("\n");
  const found = lines.filter((line) => !line.startsWith("#") && series.test(line));
  return found.reduce((sum, line) => sum + Number(line.split(" ").at(-1)), 0);
}
