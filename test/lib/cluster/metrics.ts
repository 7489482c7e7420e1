/** Figures from /metrics. */

/** All samples, keyed by name and labels as the page writes them. */
export async function metrics(endpoint: string): Promise<Map<string, number>> {
  const answer = await fetch(`http://${endpoint}/metrics`);
  const lines = (await answer.text()).split("\n").filter((line) => !line.startsWith("#"));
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
