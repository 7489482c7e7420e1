/** Figures from /metrics. */

/** All samples, keyed by name and labels as the page writes them. */
export async function metrics(endpoint: string): Promise<Map<string, number>> {
  const answer = await fetch(`http://${endpoint}/metrics`);
  return parseMetrics(await answer.text());
}

/** Like `metrics`, for a page that the caller has fetched. */
export function parseMetrics(page: string): Map<string, number> {
  const lines = page.split("\n").filter((line) => !line.startsWith("#"));
  return new Map(
    lines.map((line) => {
      const at = line.lastIndexOf(" ");
      return [line.slice(0, at), Number(line.slice(at + 1))];
    }),
  );
}

/** The sum of the samples that have a name, or whose name and labels match; 0 if there are none. */
export async function metric(endpoint: string, series: string | RegExp): Promise<number> {
  let sum = 0;
  for (const [key, value] of await metrics(endpoint)) {
    if (typeof series === "string" ? key.split("{")[0] === series : series.test(key)) sum += value;
  }
  return sum;
}
