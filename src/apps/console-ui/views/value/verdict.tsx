import type { Verdicts } from "../../../console/api/policies-types.ts";
import { PreviewedRefusal, pause } from "../../parts/refusal.tsx";
import { Notice } from "../../parts/states.tsx";
import { Text } from "../../parts/text.tsx";
import { send, useLoad } from "../../shell/api.ts";
import { useSession } from "../../shell/session.ts";
import { editJson, MISSING } from "../folder/edits.ts";
import { type Language, syntaxMistake } from "./syntax.ts";

interface WriteProps {
  readonly keyBytes: Uint8Array;
  /** Without it, the key is deleted. */
  readonly value?: Uint8Array;
  readonly isTyped?: boolean;
}

/** Says so if the cluster would refuse the write of one key. */
export function WriteVerdict({ keyBytes: key, value, isTyped }: WriteProps) {
  const request = () => ({ body: { edits: [editJson({ key, base: MISSING, value })] } });
  return (
    <PreviewedRefusal of="edits" request={request} inputs={[key.join(), value]} isTyped={isTyped} />
  );
}

interface SyntaxProps extends WriteProps {
  readonly value: Uint8Array;
  readonly language: Language;
}

/** Says where a value does not parse. That needs no policy, and prevents no save. */
export function SyntaxVerdict({ keyBytes: key, value, language, isTyped }: SyntaxProps) {
  const { data: mistake } = useLoad(
    async (signal) => {
      if (isTyped) await pause();
      signal.throwIfAborted();
      return await syntaxMistake(key, value, language);
    },
    [key.join(), value, language],
  );
  return mistake === undefined ? null : (
    <Notice tone="warning">
      This is not valid {mistake.format}: <Text value={mistake.cause} />
    </Notice>
  );
}

/**
 * What the schemas of the policies say of a value. It shows nothing without a schema, or if the
 * check fails: the member decides at the save, and the dialog then shows its refusal.
 */
export function SchemaVerdict({
  keyBytes: key,
  value,
  hidesRefusals,
}: {
  keyBytes: Uint8Array;
  value: Uint8Array;
  /** Set beside a `WriteVerdict`, which names them. */
  hidesRefusals?: boolean;
}) {
  const { server } = useSession();
  const { data } = useLoad(
    async (signal) => {
      if (server === "etcd") return undefined;
      await pause();
      return await send<Verdicts>("POST", "/api/policies/check", {
        params: { key },
        body: value,
        signal,
      });
    },
    [key.join(), value],
  );
  const shown = data?.verdicts.filter((one) => !hidesRefusals || one.onlyWarns || !one.problem);
  return (
    <>
      {shown?.map(({ policy, problem, onlyWarns }) => (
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
