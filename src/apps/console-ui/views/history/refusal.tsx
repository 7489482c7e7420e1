import { LinkButton } from "../../parts/button.tsx";
import { Empty, Loaded, NotInEtcd } from "../../parts/states.tsx";
import { Text } from "../../parts/text.tsx";
import type { Load } from "../../shell/api.ts";
import { href } from "../../shell/bytes.ts";
import { useSession } from "../../shell/session.ts";
import type { Scope } from "./scope.ts";

/** Shown in place of the history while it is loading, or if it could not be loaded. */
export function Refusal({ load, scope }: { load: Load<unknown>; scope: Scope }) {
  const { server, user } = useSession();
  const { problem } = load;
  const back = <LinkButton href={href("/history", scope)}>Show the whole timeline</LinkButton>;
  if (problem?.status === 422 && server === "etcd") {
    return (
      <NotInEtcd>
        etcd keeps no times and authors. Leave the author empty, and name revisions instead of
        times.
      </NotInEtcd>
    );
  }
  if (problem?.status === 410) {
    return (
      <Empty icon="history" title="That point is before the history" action={back}>
        A compaction has removed it, or the cluster is younger. Choose a later point, or read it
        from a backup.
      </Empty>
    );
  }
  if (problem?.status === 400 || problem?.status === 422) {
    return (
      <Empty icon="alert" title="That point cannot be found" action={back}>
        <Text value={problem.message} />
      </Empty>
    );
  }
  const needs = (
    <>
      permission to read all of these keys: name a prefix that{" "}
      {user === undefined ? (
        "you may read"
      ) : (
        <a href={href("/users", { name: user })}>you may read</a>
      )}
    </>
  );
  return (
    <Loaded load={load} needs={needs}>
      {() => null}
    </Loaded>
  );
}
