/** The view Policies: each policy with its use of its limits, and the stored bytes by prefix. */
import { formatSize, policyKey } from "../../../../wire/policy/index.ts";
import type { PolicyInfo, PolicyList } from "../../../console/api/policies-types.ts";
import { Badge } from "../../parts/badge.tsx";
import { Button } from "../../parts/button.tsx";
import { formatNumber } from "../../parts/bytes.tsx";
import { Meter } from "../../parts/meter.tsx";
import { Page } from "../../parts/page.tsx";
import { Empty, Loaded, Notice, NotInEtcd } from "../../parts/states.tsx";
import { type Column, Table } from "../../parts/table.tsx";
import { Tabs } from "../../parts/tabs.tsx";
import { Text } from "../../parts/text.tsx";
import { getJson, usePoll } from "../../shell/api.ts";
import { useDraft } from "../../shell/drafts.ts";
import { href, navigate, useRoute } from "../../shell/router.ts";
import { useSession } from "../../shell/session.ts";
import { DeletePolicyDialog, PolicyDialog } from "./dialogs.tsx";
import { Usage } from "./usage.tsx";

const POLL_MS = 3000;
/** From this share of a limit on, `doctor` reports it too. */
const NEAR_SHARE = 0.8;

const TABS = [
  { id: "policies", title: "Policies" },
  { id: "usage", title: "Stored bytes" },
] as const;

type Task = { kind: "edit"; name?: string } | { kind: "delete"; policy: PolicyInfo };

export function PoliciesView() {
  const tab = useRoute().text("tab") === "usage" ? "usage" : "policies";
  const load = usePoll((signal) => getJson<PolicyList>("/api/policies", {}, signal), [], POLL_MS);
  const [task, setTask] = useDraft<Task | undefined>("policies' dialog", undefined);
  const { isReadOnly } = useSession();
  const select = (id: string) =>
    navigate(href("/policies", { tab: id === "usage" ? id : undefined }));
  const close = () => {
    setTask(undefined);
    load.reload();
  };
  const actions = (
    <>
      <Tabs label="Policies or stored bytes" tabs={TABS} selected={tab} onSelect={select} />
      {!isReadOnly && load.data?.isEnforced && (
        <Button kind="primary" icon="plus" onClick={() => setTask({ kind: "edit" })}>
          New policy
        </Button>
      )}
    </>
  );
  return (
    <Page title="Policies" actions={actions}>
      {tab === "usage" ? (
        <Usage />
      ) : (
        <Loaded load={load} needs="permission to read the keys of quord-policies/">
          {(list) => <List list={list} onTask={isReadOnly ? undefined : setTask} />}
        </Loaded>
      )}
      {task?.kind === "edit" && (
        <PolicyDialog name={task.name} ignoring={load.data?.ignoring ?? []} onClose={close} />
      )}
      {task?.kind === "delete" && <DeletePolicyDialog policy={task.policy} onClose={close} />}
    </Page>
  );
}

interface ListProps {
  readonly list: PolicyList;
  readonly onTask: ((task: Task) => void) | undefined;
}

function List({ list: { policies, ignoring, isEnforced }, onTask }: ListProps) {
  if (policies.length === 0) {
    return isEnforced ? (
      <Empty icon="gauge" title="No policies that you may see">
        A policy limits what one prefix may hold, so that one program cannot fill the store for all.
      </Empty>
    ) : (
      <NotInEtcd>Policies need members that run this version of quord.</NotInEtcd>
    );
  }
  const buttons: Column<PolicyInfo>[] = onTask
    ? [
        {
          title: "Actions",
          isTitleHidden: true,
          isRight: true,
          cell: (policy) => <Buttons {...{ policy, onTask }} />,
        },
      ]
    : [];
  return (
    <>
      {ignoring.length > 0 && (
        <Notice tone="warning">
          Requests through <Text value={ignoring.join(", ")} /> pass every policy: etcd enforces
          none.
        </Notice>
      )}
      <Table
        label="Policies"
        columns={[...COLUMNS, ...buttons]}
        rows={policies}
        rowKey={({ name }) => name}
      />
    </>
  );
}

function Buttons({ policy, onTask }: { policy: PolicyInfo; onTask: (task: Task) => void }) {
  const { name } = policy;
  return (
    <span class="number">
      <Button
        kind="quiet"
        isSmall
        icon="edit"
        label={`Edit ${name}`}
        onClick={() => onTask({ kind: "edit", name })}
      />
      <Button
        kind="quiet"
        isSmall
        icon="trash"
        label={`Delete ${name}`}
        onClick={() => onTask({ kind: "delete", policy })}
      />
    </span>
  );
}

const COLUMNS: readonly Column<PolicyInfo>[] = [
  {
    title: "Policy",
    cell: ({ name, rules, problems }) => (
      <>
        <a href={href("/keys", { key: policyKey(name) })}>
          <Text value={name} charactersMax={200} />
        </a>{" "}
        {rules === undefined && <Badge tone="danger">not enforced</Badge>}
        {rules?.mode === "warn" && <Badge tone="warning">only warns</Badge>}
        {problems.map((problem) => (
          <p key={problem} class="field-error">
            <Text value={problem} />
          </p>
        ))}
      </>
    ),
  },
  {
    title: "Prefix",
    cell: ({ rules }) =>
      rules && (
        <a href={href("/policies", { tab: "usage", prefix: rules.prefix })}>
          {rules.prefix === "" ? (
            "All keys"
          ) : (
            <Text class="mono" value={rules.prefix} charactersMax={200} />
          )}
        </a>
      ),
  },
  {
    title: "Stored bytes",
    cell: ({ rules, use }) => (
      <Use used={use?.storedBytes} max={rules?.maxBytes} format={formatSize} />
    ),
  },
  {
    title: "Keys",
    cell: ({ rules, use }) => <Use used={use?.keys} max={rules?.maxKeys} format={formatNumber} />,
  },
  {
    title: "Other rules",
    isOptional: true,
    cell: ({ rules }) => (
      <span class="row">
        {rules?.parse && <Badge>parse</Badge>}
        {rules?.hasSchema && <Badge>schema</Badge>}
        {rules?.maxDelete !== undefined && <Badge>maxDelete {formatNumber(rules.maxDelete)}</Badge>}
        {rules?.audit && <Badge>audit {rules.audit}</Badge>}
      </span>
    ),
  },
  {
    title: "Violations",
    isRight: true,
    isOptional: true,
    cell: ({ use }) => use && formatNumber(use.violations),
  },
];

interface UseProps {
  readonly used: number | undefined;
  readonly max: number | undefined;
  readonly format: (figure: number) => string;
}

function Use({ used, max, format }: UseProps) {
  if (used === undefined)
    return <span class="muted">{max !== undefined && `at most ${format(max)}`}</span>;
  if (max === undefined) return <span class="number">{format(used)}</span>;
  const share = used >= max ? 1 : used / max;
  return (
    <>
      <span class="number">
        {format(used)} <span class="muted">of {format(max)}</span>
      </span>
      <Meter
        share={share}
        tone={share === 1 ? "danger" : share >= NEAR_SHARE ? "warning" : "accent"}
      />
    </>
  );
}
