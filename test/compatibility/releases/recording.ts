/** Splits output into results, so that an addition to the output is not a difference. */

export class Recording extends Map<string, string> {
  /** Records a text whole, or JSON field by field. Throws if the name is taken. */
  add(name: string, text: string): void {
    if (this.has(name)) throw new Error(`two results have the name ${name}`);
    this.#addValue(name, /^[[{]/.test(text) ? parsed(text) : text);
  }

  /** Records the type and the names of the labels of each metric on a page for Prometheus. */
  addMetrics(name: string, page: string): void {
    for (const [, metric, type] of page.matchAll(/^# TYPE (\w+) (\w+)$/gm))
      this.set(`${name}: type of ${metric}`, type!);
    for (const [, metric, labels] of page.matchAll(/^(\w+)\{(.*)/gm))
      this.set(
        `${name}: labels of ${metric}`,
        labels!
          .match(/\b\w+(?==")/g)!
          .toSorted()
          .join(),
      );
  }

  /** Masks what differs between any two runs: times, and the results whose names match. */
  masked(varying: RegExp): Map<string, string> {
    const time = /\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(\.\d+)?/g;
    return new Map(
      [...this].map(([name, text]) => [
        name,
        varying.test(name) ? "(varies)" : text.replace(time, "(time)"),
      ]),
    );
  }

  #addValue(name: string, value: unknown): void {
    if (typeof value !== "object" || value === null) {
      this.set(name, String(value));
      return;
    }
    this.set(name, Array.isArray(value) ? `a list of ${value.length}` : "an object");
    for (const [field, inner] of Object.entries(value)) this.#addValue(`${name} .${field}`, inner);
  }
}

/** Scalars of JSON stay as they were written, so that 64-bit ids keep their digits. */
function parsed(text: string): unknown {
  try {
    return JSON.parse(
      text,
      (_key, value, context?: { source?: string }) => context?.source ?? value,
    );
  } catch {
    return text;
  }
}
