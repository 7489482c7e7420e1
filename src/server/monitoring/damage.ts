/** What a process shows about the damage that has ended its member. */
import type { Family } from "../../common/observe/index.ts";
import { idToHex } from "../../state/cluster/index.ts";
import { type Damage, lastResortOf, wayOutOf } from "../data-dir/index.ts";
import type { Situation } from "../members-file/index.ts";

/** What happens next, or what a person must do. `situation` is that of a members file. */
export function nextStepOf(damage: Damage, situation: Situation | undefined): string {
  if (situation === undefined) return wayOutOf(damage);
  const { waiting } = situation;
  if (!waiting) return "The member is being replaced";
  const step = `${waiting.text.replace(/^./, (first) => first.toUpperCase())}. ${waiting.advice}`;
  return waiting.reason === "no-quorum" ? step + lastResortOf(damage) : step;
}

/** The fields of the page `/damage`. */
export function damageFields(damage: Damage, situation?: Situation): object {
  const { part, path, reason, ids } = damage;
  const memberId = ids && idToHex(ids.memberId);
  return { part, path, reason, memberId, next: nextStepOf(damage, situation) };
}

export function damagedFamily(damage: Damage | undefined): Family {
  return {
    name: "quord_member_damaged",
    type: "gauge",
    help: "1 while the member serves nothing because its data is damaged.",
    samples: () => (damage === undefined ? [] : [[{ part: damage.part, path: damage.path }, 1]]),
  };
}
