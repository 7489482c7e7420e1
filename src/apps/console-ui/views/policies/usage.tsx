import {
  anyTextToBytes,
  bytesToAnyText,
  counted,
  EMPTY_BYTES,
} from "../../../../common/base/index.ts";
import { formatSize } from "../../../../wire/policy/index.ts";
import type { UsageInfo } from "../../../console/api/policies-types.ts";
import { Button, LinkButton } from "../../parts/button.tsx";
import { formatNumber } from "../../parts/bytes.tsx";
import { Meter } from "../../parts/meter.tsx";
import { Empty, Loaded, NotInEtcd } from "../../parts/states.tsx";
import { type Column, Table } from "../../parts/table.tsx";
import { Text } from "../../parts/text.tsx";
import { getJson, useLoad } from "../../shell/api.ts";
import { keyOf } from "../../shell/bytes.ts";
import { href, navigate, useRoute } from "../../shell/router.ts";
import { formatShare } from "../cluster/format.ts";
import { parentOf, unlessEmpty } from "../keys/paths.ts";

type Counted = NonNullable<UsageInfo["usage"]>;

const NEEDS =
  "permission to read all keys of the prefix. Above, you can type one that you may read";

const usageAt = (prefix: Uint8Array): string =>
  href("/policies", { tab: "usage", prefix: unlessEmpty(prefix) });

/** A count walks all keys of the prefix, so it is repeated only on request. */
export function Usage() {
  const prefix = useRoute().bytes("prefix") ?? EMPTY_BYTES;
  const text = bytesToAnyText(prefix);
  const load = useLoad((signal) => getJson<UsageInfo>("/api/usage", { prefix }, signal), [text]);
  const space = href("/cluster", { tab: "space" });
  const submit = (event: Event) => {
    event.preventDefault();
    const { value } = (event.currentTarget as HTMLFormElement).querySelector("input")!;
    if (value === text) load.reload();
    else navigate(usageAt(anyTextToBytes(value)));
  };
  return (
    <>
      <form class="row" onSubmit={submit}>
        {text !== "" && (
          <LinkButton icon="arrow-left" label="One folder up" href={usageAt(parentOf(prefix))} />
        )}
        <input
          key={text}
          class="grow mono"
          aria-label="Prefix"
          placeholder="All keys, or type a prefix"
          defaultValue={text}
        />
        <Button type="submit" isBusy={load.isLoading}>
          Count
        </Button>
      </form>
      <Loaded load={load} needs={NEEDS}>
        {({ usage }) =>
          usage ? (
            <Rows usage={usage} prefix={prefix} />
          ) : (
            <NotInEtcd>
              It does not count old values. <a href={space}>Space</a> adds up the present ones.
            </NotInEtcd>
          )
        }
      </Loaded>
    </>
  );
}

function Rows({ usage: { rows, total }, prefix }: { usage: Counted; prefix: Uint8Array }) {
  if (rows.length === 0) return <Empty icon="folder" title="Nothing is stored under this prefix" />;
  const name = (key: Uint8Array) => {
    const isFolder = bytesToAnyText(key).endsWith("/");
    const place = isFolder ? { prefix: key } : { key };
    return (
      <a
        class="row-link"
        href={isFolder && key.length > prefix.length ? usageAt(key) : href("/keys", place)}
      >
        <Text class="mono" value={key} charactersMax={200} />
      </a>
    );
  };
  const share = (part: number) => (
    <span class="share">
      <Meter share={part} /> <span class="number muted">{formatShare(part)}</span>
    </span>
  );
  const columns: readonly Column<Counted["rows"][number]>[] = [
    { title: "Prefix", cell: (row) => name(keyOf(row)) },
    { title: "Keys", isRight: true, cell: (row) => formatNumber(row.keys) },
    {
      title: "Current",
      isRight: true,
      isOptional: true,
      cell: (row) => <span class="number">{formatSize(row.currentBytes)}</span>,
    },
    {
      title: "Stored",
      isRight: true,
      cell: (row) => <span class="number">{formatSize(row.storedBytes)}</span>,
    },
    {
      title: "Share",
      isRight: true,
      isOptional: true,
      cell: (row) => share(row.storedBytes / total.storedBytes),
    },
  ];
  return (
    <>
      <h2>
        {counted(total.keys, "key")}, {formatSize(total.storedBytes)} stored
      </h2>
      <Table
        label="Stored bytes by prefix"
        columns={columns}
        rows={rows}
        rowKey={(row) => keyOf(row).join()}
      />
      <p class="muted">
        Stored bytes include old values until a compaction, and are what maxBytes limits. The table
        has the 100 largest prefixes.
      </p>
    </>
  );
}
