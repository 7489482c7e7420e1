import { useMemo, useState } from "preact/hooks";
import type { ImportFormat } from "../../../../wire/key-files/index.ts";
import type { ImportChange, ImportPreview, Written } from "../../../console/api/value-types.ts";
import { Badge } from "../../parts/badge.tsx";
import { Button } from "../../parts/button.tsx";
import { counted, formatNumber } from "../../parts/bytes.tsx";
import { Dialog } from "../../parts/dialog.tsx";
import { Diff } from "../../parts/diff.tsx";
import { Field } from "../../parts/field.tsx";
import { RefusalNotice } from "../../parts/refusal.tsx";
import { Loading, Notice, ProblemNotice } from "../../parts/states.tsx";
import { Text } from "../../parts/text.tsx";
import { Problem, send, useLoad } from "../../shell/api.ts";
import { keyOf, type Params, valueOf } from "../../shell/bytes.ts";
import { StageWarning } from "../rollout/stage-warning.tsx";
import { Below } from "./export-dialog.tsx";
import { type Choices, ImportOptions } from "./import-options.tsx";
import { usePreviewedWrite } from "./previewed-write.tsx";
import { tooCostlyOf } from "./costly/too-costly.ts";
import { toastWithUndo } from "./undo.ts";

const FORMATS: Readonly<Record<ImportFormat | "auto", string>> = {
  auto: "By the file's name",
  json: "JSON",
  yaml: "YAML",
  env: ".env",
  properties: ".properties",
  toml: "TOML",
  ini: "INI",
  etcd: "Dump of etcd",
  consul: "Dump of Consul",
};
const TONES = {
  added: "success",
  changed: "warning",
  deleted: "danger",
  unchanged: "neutral",
} as const;
/** The console's process accepts no larger request body. */
const FILE_BYTES_MAX = 10 * 1024 * 1024;
/** With more changes than this, the diffs start collapsed. */
const OPEN_CHANGES_MAX = 10;

/** Does what `quordctl import` does, after showing what its `--dry-run` would. */
export function ImportDialog({ prefix, onClose }: { prefix: Uint8Array; onClose: () => void }) {
  const [file, setFile] = useState<File | undefined>(undefined);
  const [format, setFormat] = useState("auto");
  const [prune, setPrune] = useState(false);
  const [choices, setChoices] = useState<Choices>({});
  const params = { ...choices, prefix, name: file?.name, format, prune };
  const load = useLoad(
    async (signal) => {
      if (file === undefined) return undefined;
      if (file.size > FILE_BYTES_MAX)
        throw new Problem(413, "The file is too large: use quordctl import --in-parts.");
      return await previewFile(new Uint8Array(await file.arrayBuffer()), params, signal);
    },
    [file, format, prune, choices],
  );
  const { data } = load;
  const total = data ? data.counts.added + data.counts.changed + data.counts.deleted : 0;
  const isReady = total > 0 && !load.isLoading;
  const write = usePreviewedWrite(load, async () => {
    const { sent, seen, folder } = data!;
    const { revision } = await send<Written>("POST", "/api/import", {
      params: { ...sent.params, seen },
      body: sent.body,
    });
    toastWithUndo(`Imported ${counted(total, "change")}`, { prefix: keyOf(folder) }, revision);
    onClose();
  });
  const footer = (
    <>
      <span class="grow muted">{isReady && "All changes are one transaction."}</span>
      <Button onClick={onClose}>Cancel</Button>
      <Button
        kind={data?.counts.deleted ? "danger" : "primary"}
        type="submit"
        disabled={!isReady}
        isBusy={write.isBusy}
      >
        Import {total > 0 && counted(total, "change")}
      </Button>
    </>
  );
  return (
    <Dialog
      isWide
      title={
        <>
          Import keys <Below folder={data ? keyOf(data.folder) : prefix} />
        </>
      }
      footer={footer}
      onClose={onClose}
      onSubmit={() => isReady && write.run()}
    >
      <div class="value-choices">
        <Field label="File" hint="Maps nest with slashes. Keys keep their leases.">
          <input
            type="file"
            autofocus
            onChange={(event) => setFile(event.currentTarget.files?.[0])}
          />
        </Field>
        <FormatField format={format} onChange={setFormat} />
      </div>
      <ImportOptions
        choices={choices}
        messages={load.problem?.message ?? data?.warnings.join() ?? ""}
        onChange={setChoices}
      />
      <label class="value-check">
        <input
          type="checkbox"
          checked={prune}
          onChange={(event) => setPrune(event.currentTarget.checked)}
        />
        Delete the keys that the file lacks, except those with a lease
      </label>
      {write.notice}
      {data && total > 0 && <ImportedStages preview={data} total={total} />}
      {!write.problem && <RefusalNotice refusal={data?.refusal} />}
      <ProblemNotice problem={load.problem} />
      {data ? <Preview preview={data} total={total} /> : file && load.isLoading && <Loading />}
    </Dialog>
  );
}

/** A long preview does not list all changes. */
function ImportedStages({ preview, total }: { preview: ImportPreview; total: number }) {
  const { changes, folder } = preview;
  const isPartial = total > changes.length;
  const of = isPartial ? { prefix: keyOf(folder) } : changes.map(keyOf);
  return <StageWarning of={of} isPartial={isPartial} />;
}

interface Upload {
  readonly params: Params;
  readonly body: Uint8Array;
}

/** The preview, and what was `sent` for it: the file, or its keys if the page had to parse it. */
async function previewFile(
  file: Uint8Array,
  params: Params,
  signal: AbortSignal,
): Promise<ImportPreview & { readonly sent: Upload }> {
  const ask = async (sent: Upload) => {
    const preview = await send<ImportPreview>("POST", "/api/import/preview", { ...sent, signal });
    return { ...preview, sent };
  };
  try {
    return await ask({ params, body: file });
  } catch (error) {
    const tooCostly = tooCostlyOf(error);
    const list = (await import("./costly/large-files.ts")).entryListOf(file, tooCostly);
    const preview = await ask({ params: { ...params, format: "entries" }, body: list.body });
    return { ...preview, warnings: [...list.warnings, ...preview.warnings] };
  }
}

function FormatField({ format, onChange }: { format: string; onChange: (id: string) => void }) {
  return (
    <Field label="Format" hint={<span class="mono">--format</span>}>
      <select value={format} onChange={(event) => onChange(event.currentTarget.value)}>
        {Object.entries(FORMATS).map(([id, title]) => (
          <option key={id} value={id}>
            {title}
          </option>
        ))}
      </select>
    </Field>
  );
}

function Preview({
  preview: { counts, leased, changes, warnings },
  total,
}: {
  preview: ImportPreview;
  total: number;
}) {
  const kinds = Object.keys(TONES) as (keyof typeof TONES)[];
  return (
    <>
      {warnings.length > 0 && (
        <Notice tone="warning">
          <Text isMultiline value={warnings.join("\n")} />
        </Notice>
      )}
      <div class="row" role="status">
        {total === 0 && <b>The keys have these values already.</b>}
        {kinds.map(
          (kind) =>
            counts[kind] > 0 && (
              <Badge key={kind} tone={TONES[kind]}>
                {formatNumber(counts[kind])} {kind}
              </Badge>
            ),
        )}
        {leased > 0 && <Badge>{formatNumber(leased)} kept for a lease</Badge>}
      </div>
      {changes.map((change) => (
        <Change
          key={change.key ?? change.keyBase64}
          change={change}
          opens={total <= OPEN_CHANGES_MAX}
        />
      ))}
      {total > changes.length && (
        <p class="muted">and {formatNumber(total - changes.length)} more</p>
      )}
    </>
  );
}

function Change({ change, opens }: { change: ImportChange; opens: boolean }) {
  const [isOpen, setOpen] = useState(opens);
  const [before, after] = useMemo(
    () => [change.before, change.after].map((pair) => pair && valueOf(pair)),
    [change],
  );
  return (
    <details
      class="value-change"
      open={isOpen}
      onToggle={(event) => setOpen(event.currentTarget.open)}
    >
      <summary>
        <Text class="mono" value={keyOf(change)} />{" "}
        <Badge tone={TONES[change.type]}>{change.type}</Badge>
      </summary>
      {isOpen &&
        (before || after ? (
          <Diff name={keyOf(change)} before={before} after={after} />
        ) : (
          <p class="muted">The preview is too large to include this value.</p>
        ))}
    </details>
  );
}
