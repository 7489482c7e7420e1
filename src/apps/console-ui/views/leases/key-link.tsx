import type { KeyName } from "../../../console/api/leases-types.ts";
import { Text } from "../../parts/text.tsx";
import { keyOf } from "../../shell/bytes.ts";
import { href } from "../../shell/router.ts";

/** Opens a key in its folder. */
export function KeyLink({ name }: { name: KeyName }) {
  const key = keyOf(name);
  const prefix = key.subarray(0, key.lastIndexOf("/".charCodeAt(0)) + 1);
  return (
    <a class="mono" href={href("/keys", { prefix, key })}>
      <Text value={key} charactersMax={200} />
    </a>
  );
}
