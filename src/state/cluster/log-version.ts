import { bytesToText } from "../../common/base/index.ts";
import { BYTES, ENTRY_TYPE, type Entry, ProtoError, Reader } from "../../wire/proto/index.ts";
import { versionOf } from "./versions.ts";

/**
 * The protobuf tag of etcd's `DowngradeVersionTestRequest`, the only request that releases before
 * 3.6 cannot read. The request names the lowest version that can read it.
 */
const DOWNGRADE_VERSION_TEST = 9900 * 8 + BYTES;
const VERSION = 1 * 8 + BYTES;
const FIRST_WITH_TEST = 3006;

/**
 * The lowest version that can read a log entry, as `versionOf` numbers it. Undefined if every
 * possible target of a downgrade can read it (etcd: `wal.MinimalEtcdVersion`).
 */
export function versionForEntry({ type, data }: Pick<Entry, "type" | "data">): number | undefined {
  if (type !== ENTRY_TYPE.normal) return undefined;
  try {
    for (const reader = new Reader(data); reader.next(); reader.skip()) {
      if (reader.tag === DOWNGRADE_VERSION_TEST) return readVersion(reader.nested());
    }
  } catch (error) {
    // Data that are not a request come from a release before 3.5, which every version can read.
    if (!(error instanceof ProtoError)) throw error;
  }
  return undefined;
}

function readVersion(reader: Reader): number {
  let named = FIRST_WITH_TEST;
  while (reader.next()) {
    if (reader.tag === VERSION) named = versionOf(bytesToText(reader.view())) ?? named;
    else reader.skip();
  }
  return Math.max(named, FIRST_WITH_TEST);
}
