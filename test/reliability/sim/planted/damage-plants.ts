/** Each of these bugs takes out one defence against damaged data. */
import { type Plant, plant } from "./plant.ts";

const CHECKSUMS = "storage/bolt/checksums.ts";
const HANDLER = "server/data-dir/damage-handler.ts";
const COMPARER = "consensus/member/checks/state-comparer.ts";

const FOUND_UNDER: readonly (readonly [Plant, kinds: string])[] = [
  [
    plant(
      "pages-unchecked",
      "a running member trusts the pages that it reads",
      CHECKSUMS,
      "if (known === found) return;",
      "if (known !== 0) return;",
    ),
    "flippedBit",
  ],
  [
    plant(
      "total-unchecked",
      "a start trusts the database file",
      CHECKSUMS,
      "return checksum === undefined || checksum === total.value;",
      "return true;",
    ),
    "flippedBit,kill",
  ],
  [
    plant(
      "damage-ignored",
      "a member that has found damage neither halts nor reports it",
      HANDLER,
      "this.#isHalted = true;",
      "return;",
    ),
    "alteredValue",
  ],
  [
    plant(
      "damage-forgotten",
      "a restart forgets that the member is damaged",
      "server/data-dir/damage-record.ts",
      ".includes(FILE)",
      '.includes("")',
    ),
    "strayRole",
  ],
  [
    plant(
      "outvoted-member-serves",
      "a member whose state differs from the majority's serves on",
      COMPARER,
      "if (!isStopped()) stopProcess(damage);",
      "",
    ),
    "alteredValue",
  ],
  [
    plant(
      "compared-only-at-start",
      "a running member does not compare its state",
      COMPARER,
      "if (mustAsk) spawn(this.#compare(latest));",
      "",
    ),
    "strayRole",
  ],
  [
    plant(
      "one-voter-outvotes",
      "a sound member stops because one voter differs from it",
      "consensus/member/checks/state-verdict.ts",
      "votesFor(vote) > Math.max(1, voters / 2)",
      "differences(vote, own).length > 0",
    ),
    "strayRole",
  ],
];

export const DAMAGE_PLANTS: readonly Plant[] = FOUND_UNDER.map(([bug]) => bug);

/** The faults for each of these bugs, by its name. */
export const DAMAGE_FOCUS: Readonly<Record<string, string>> = Object.fromEntries(
  FOUND_UNDER.map(([{ name }, kinds]) => [name, kinds]),
);
