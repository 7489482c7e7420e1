import type { Caller } from "../../../wire/grpc/index.ts";
import type { Holder } from "../../../wire/policy/index.ts";
import { type Failure, fail } from "../../../wire/proto/index.ts";
import type { Member } from "../../../consensus/member/index.ts";
import type { Holders } from "../holders/holders.ts";
import { Tally } from "./tally.ts";

/** This many recent log-ins in one name are a storm. One with a wrong password counts as several. */
const STORM_WEIGHT = 2000;
const WRONG_WEIGHT = 50;
/** A wrong password among this many log-ins at once is a storm, however slow bcrypt is. */
const STORM_AT_ONCE = 16;
/** In a storm, the refusal of a wrong password waits this long, so that retries slow down. */
const PAUSE_MS = 100;

/**
 * Counts log-ins by the name in them, and reports storms. Anybody can type a name, so the report
 * also has the host, and a storm never causes the refusal of a right password.
 */
export class LoginStorms {
  readonly #member: Member;
  readonly #holders: Holders;
  /** Both tallies have only the names of users that exist. */
  readonly #underWay = new Tally<Holder>();
  readonly #recent = new Tally<Holder>();

  constructor(member: Member, holders: Holders) {
    this.#member = member;
    this.#holders = holders;
    holders.track("log-ins", () => this.#underWay.use());
  }

  /** Makes the log-ins so far count half. */
  halve(): void {
    this.#recent.halve();
  }

  /** Resolves to the token or the failure of `logIn`. */
  async attempt(
    name: string,
    { address }: Caller,
    logIn: () => Promise<string | Failure>,
  ): Promise<string | Failure> {
    if (this.#member.state.auth.users.get(name) === undefined) return logIn();
    const named: Holder = `user ${name}`;
    this.#underWay.add(named, 1);
    const result = await logIn();
    const isWrong = result === fail("authFailed");
    // Without shares, right passwords are ordinary load: a fleet logs in after each restart.
    const isCounted = isWrong || this.#holders.limits(named);
    if (isCounted) this.#recent.add(named, isWrong ? WRONG_WEIGHT : 1);
    const isCrowded = isWrong && this.#underWay.of(named) >= STORM_AT_ONCE;
    const isStorm = isCrowded || this.#recent.of(named) >= STORM_WEIGHT;
    if (isStorm && isCounted) {
      this.#holders.noteRefusal("log-ins", named);
      if (isWrong) {
        this.#holders.noteRefusal("log-ins", this.#holders.of({ address, token: undefined }));
        await this.#member.sleep(PAUSE_MS);
      }
    }
    this.#underWay.add(named, -1);
    return result;
  }
}
