import type { Verdicts } from "../../../console/api/policies-types.ts";
import { Notice } from "../../parts/states.tsx";
import { Text } from "../../parts/text.tsx";
import { send, useLoad } from "../../shell/api.ts";
import { useSession } from "../../shell/session.ts";

/** While a person types, the question waits for a pause of this length. */
const PAUSE_MS = 400;

/**
 * What the schemas of the policies say of a value. It shows nothing without a schema, or if the
 * check fails: the member decides at the save, and the dialog then shows its refusal.
 */
export function SchemaVerdict({
  keyBytes: key,
  value,
}: {
  keyBytes: Uint8Array;
  value: Uint8Array;
}) {
  const { server } = useSession();
  const { data } = useLoad(
    async (signal) => {
      if (server === "etcd") return undefined;
      await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
      return await send<Verdicts>("POST", "/api/policies/check", {
        params: { key },
        body: value,
        signal,
      });
    },
    [key.join(), value],
  );
  return (
    <>
      {data?.verdicts.map(({ policy, problem, onlyWarns }) => (
        <Notice key={policy} tone={problem === "" ? "success" : onlyWarns ? "warning" : "danger"}>
          {problem === "" ? (
            <>
              The value fits the schema of the policy <Text value={policy} />.
            </>
          ) : (
            <>
              The policy <Text value={policy} /> {onlyWarns ? "warns of" : "will refuse"} this
              value: <Text value={problem} />
            </>
          )}
        </Notice>
      ))}
    </>
  );
}
