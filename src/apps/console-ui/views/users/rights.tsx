/** The card that shows what a user may read and write. */
import type { RightJson, UserRightsJson, VerdictJson } from "../../../console/api/users-types.ts";
import { Badge } from "../../parts/badge.tsx";
import { Card } from "../../parts/page.tsx";
import { Empty, Notice, ProblemNotice } from "../../parts/states.tsx";
import { type Column, Table } from "../../parts/table.tsx";
import { href } from "../../shell/bytes.ts";
import { useAuthLoad } from "./change-dialog.tsx";
import { useField } from "./dialogs.tsx";
import { Pager } from "./listing.tsx";
import { Keys, NameLinks } from "./names.tsx";

const COLUMNS: readonly Column<RightJson>[] = [
  { title: "Keys", cell: ({ keys }) => <Keys keys={keys} /> },
  { title: "Read", cell: (right) => <Verdict verdict={right.read} /> },
  { title: "Write", cell: (right) => <Verdict verdict={right.write} /> },
];

export function Rights({ rights }: { rights: UserRightsJson }) {
  return (
    <Card
      title="What may this user do?"
      summary="The rights of all roles together. A yes or a no holds for each key of its row."
    >
      {rights.isRoot && (
        <Notice tone="warning">
          Everything: the role root also manages users, members, backups and compaction.
        </Notice>
      )}
      {rights.total === 0 ? (
        <Empty icon="lock" title="Nothing yet">
          No role gives this user a key. Grant a role that has permissions.
        </Empty>
      ) : (
        <Table
          label="Rights"
          columns={COLUMNS}
          rows={rights.items}
          rowKey={({ keys }) => JSON.stringify(keys)}
        />
      )}
      <Pager page={rights} />
    </Card>
  );
}

function Verdict({ verdict: { isAllowed, isPartly, roles } }: { verdict: VerdictJson }) {
  if (isPartly) return <Badge tone="warning">some of these keys</Badge>;
  if (!isAllowed) return <Badge icon="close">no</Badge>;
  return (
    <span class="names">
      <Badge tone="success" icon="check">
        yes
      </Badge>
      {roles.length === 0 ? (
        <span class="muted small">by several roles together</span>
      ) : (
        <NameLinks path="/roles" names={roles} />
      )}
    </span>
  );
}

export function KeyCheck({ user }: { user: string }) {
  const [kind, name] = [useField("key"), useField()];
  return (
    <Card title="Check a key" summary="It need not exist. Nothing is read or written.">
      <div class="row">
        <select aria-label="Kind of keys" {...kind}>
          <option value="key">One key</option>
          <option value="prefix">Prefix</option>
        </select>
        <input
          class="mono grow"
          aria-label="Key to check"
          placeholder="shop/db/host"
          spellcheck={false}
          {...name}
        />
      </div>
      <div role="status">
        {name.value !== "" && (
          <Answer url={href("/api/check", { user, [kind.value]: name.value })} />
        )}
      </div>
    </Card>
  );
}

function Answer({ url }: { url: string }) {
  const { data, problem } = useAuthLoad<RightJson>(url);
  if (data === undefined) return <ProblemNotice problem={problem} />;
  return <Table label="Answer" columns={COLUMNS} rows={[data]} rowKey={() => 0} />;
}
