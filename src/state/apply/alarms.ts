import { copyBytes, EMPTY_BYTES } from "../../common/base/index.ts";
import { api, decodeMessage, encodeMessage } from "../../wire/proto/index.ts";
import type { Bucket } from "../../storage/bolt/index.ts";

const { NONE, NOSPACE, CORRUPT } = api.ALARM_TYPE;

/**
 * The alarms of all members. They are replicated and stored in the bucket `alarm`: its keys are
 * encoded AlarmMembers, its values are empty. A method that throws PageMiss has changed nothing.
 */
export class Alarms {
  #bucket: Bucket;
  #raised: api.AlarmMember[] = [];
  /** A member has no space left. Requests that need space are then refused. */
  hasNoSpace = false;
  /** The data of a member differ from the others'. Then nearly all writes are refused. */
  hasCorrupt = false;

  constructor(bucket: Bucket) {
    this.#bucket = bucket;
  }

  restore(): void {
    const raised: api.AlarmMember[] = [];
    const cursor = this.#bucket.cursor();
    for (let found = cursor.first(); found; found = cursor.next()) {
      raised.push(decodeMessage(api.AlarmMember, copyBytes(cursor.key)));
    }
    this.#raised = raised;
    this.#changed();
  }

  /** Replaces the content by that of `other`, which must not be used afterwards. */
  replaceWith(other: Alarms): void {
    this.#bucket = other.#bucket;
    this.#raised = other.#raised;
    this.#changed();
  }

  /** The raised alarms of this type. For the type `NONE`, all raised alarms. */
  list(type: number = NONE): readonly api.AlarmMember[] {
    return type === NONE ? this.#raised : this.#raised.filter(({ alarm }) => alarm === type);
  }

  get(memberId: bigint, type: number): api.AlarmMember | undefined {
    return this.#raised.find(({ memberID, alarm }) => memberID === memberId && alarm === type);
  }

  /** Applies an alarm request. Returns the alarms that the reply lists. */
  apply({ action, memberID, alarm }: api.AlarmRequest): readonly api.AlarmMember[] {
    switch (action) {
      case api.ALARM_ACTION.GET:
        return this.list(alarm);
      case api.ALARM_ACTION.ACTIVATE:
        return alarm === NONE ? [] : [this.#raise(memberID, alarm)];
      case api.ALARM_ACTION.DEACTIVATE:
        return this.#clear(memberID, alarm);
      default:
        return [];
    }
  }

  #raise(memberID: bigint, alarm: number): api.AlarmMember {
    const known = this.get(memberID, alarm);
    if (known !== undefined) return known;
    const raised = { memberID, alarm };
    this.#bucket.put(encodeMessage(api.AlarmMember, raised), EMPTY_BYTES);
    this.#raised.push(raised);
    this.#changed();
    return raised;
  }

  #clear(memberID: bigint, alarm: number): readonly api.AlarmMember[] {
    const known = this.get(memberID, alarm);
    if (known === undefined) return [];
    this.#bucket.delete(encodeMessage(api.AlarmMember, known));
    this.#raised = this.#raised.filter((other) => other !== known);
    this.#changed();
    return [known];
  }

  #changed(): void {
    this.hasNoSpace = this.list(NOSPACE).length > 0;
    this.hasCorrupt = this.list(CORRUPT).length > 0;
  }
}
