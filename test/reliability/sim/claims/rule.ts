/** Something that must be true at an event. */
export interface Rule<Event> {
  /** The rule as a sentence, with its source. A violation quotes it. */
  readonly says: string;
  readonly holds: (event: Event) => boolean;
}

export function rule<Event>(says: string, holds: (event: Event) => boolean): Rule<Event> {
  return { says, holds };
}

/** Reports each rule that an event breaks. `what` says what the member did, as in "sends a vote". */
export type Check = <Event>(
  rules: readonly Rule<Event>[],
  event: Event,
  what: () => string,
) => void;
