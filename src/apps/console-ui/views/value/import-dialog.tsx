import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { counted, equalBytes } from "../../../../common/base/index.ts";
import type { ImportChange, ImportPreview, Written } from "../../../console/api/value-types.ts";
import { Badge } from "../../parts/badge.tsx";
import { Button } from "../../parts/button.tsx";
import { formatNumber } from "../../parts/bytes.tsx";
import { Dialog } from "../../parts/dialog.tsx";
import { Diff } from "../../parts/diff.tsx";
import { Field } from "../../parts/field.tsx";
import { pause, RefusalNotice } from "../../parts/refusal.tsx";
import { Loading, Notice } from "../../parts/states.tsx";
import { Text } from "../../parts/text.tsx";
import { Problem, send, useLoad } from "../../shell/api.ts";
import { keyOf, type Params, valueOf } from "../../shell/bytes.ts";
import { href, navigate } from "../../shell/router.ts";
import { unlessEmpty } from "../keys/paths.ts";
import { StageWarning, type Write } from "../rollout/stage-warning.tsx";
import { Below } from "./export-dialog.tsx";
import { type Choices, FormatField, ImportOptions, withFieldNames } from "./import-options.tsx";
import { KeyField, useTypedKey } from "./key-field.tsx";
import { usePreviewedWrite } from "./previewed-write.tsx";
import { tooCostlyOf } from "./costly/too-costly.ts";
import { toastWithUndo } from "./undo.tsx";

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
  const target = useTypedKey("import", prefix);
  const isElsewhere = !equalBytes(target.key, prefix);
  const params = { ...choices, prefix: target.key, name: file?.name, format, prune };
  const load = useLoad(
    async (signal) => {
      if (file === undefined) return undefined;
      if (isElsewhere) await pause();
      return await previewFile(await readFile(file), params, signal);
    },
    [file, format, prune, choices, target.name],
  );
  const { data } = load;
  const total = data ? totalOf(data) : 0;
  const isReady = total > 0 && !load.isLoading;
  const write = usePreviewedWrite(load, async () => {
    const { sent, seen, folder } = data!;
    const { revision } = await send<Written>("POST", "/api/import", {
      params: { ...sent.params, seen },
      body: sent.body,
    });
    const message = `Imported ${counted(total, "change")}`;
    toastWithUndo(message, { prefix: keyOf(folder) }, revision, writeOf(data!, "added"));
    onClose();
    if (isElsewhere) navigate(href("/keys", { prefix: unlessEmpty(keyOf(folder)) }));
  });
  const footer = <Footer preview={data} isBusy={write.isBusy} {...{ isReady, onClose }} />;
  return (
    <Dialog
      isWide
      title={
        <>
          Import keys <Below folder={data ? keyOf(data.folder) : target.key} />
        </>
      }
      footer={footer}
      onClose={onClose}
      onSubmit={() => isReady && write.run()}
    >
      <div class="value-choices">
        <FileField onChange={setFile} />
        <FormatField format={format} onChange={setFormat} />
      </div>
      <KeyField label="Prefix" state={target} />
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
      {data && total > 0 && <StageWarning {...writeOf(data, "deleted")} />}
      {!write.problem && <RefusalNotice refusal={data?.refusal} />}
      {load.problem && <Advice tone="danger" message={load.problem.message} />}
      {data ? <Preview preview={data} total={total} /> : file && load.isLoading && <Loading />}
    </Dialog>
  );
}

interface FooterProps {
  readonly preview: ImportPreview | undefined;
  readonly isReady: boolean;
  readonly isBusy: boolean;
  readonly onClose: () => void;
}

function Footer({ preview, isReady, isBusy, onClose }: FooterProps): VNode {
  const total = preview ? totalOf(preview) : 0;
  return (
    <>
      <span class="grow muted">{isReady && "All changes are one transaction."}</span>
      <Button onClick={onClose}>Cancel</Button>
      <Button
        kind={preview?.counts.deleted ? "danger" : "primary"}
        type="submit"
        disabled={!isReady}
        isBusy={isBusy}
      >
        Import {total > 0 && counted(total, "change")}
      </Button>
    </>
  );
}

function FileField({ onChange }: { onChange: (file: File) => void }): VNode {
  const choose = ({ currentTarget: field }: { currentTarget: HTMLInputElement }) => {
    const file = field.files?.[0];
    if (file === undefined) return;
    onChange(file);
    // A browser reports no change if the field has that file already, although the person may have
    // corrected it. So the field keeps only an empty file of the same name.
    const shown = new DataTransfer();
    shown.items.add(new File([], file.name));
    field.files = shown.files;
  };
  return (
    <Field label="File" hint="Maps nest with slashes.">
      <input type="file" autofocus onChange={choose} />
    </Field>
  );
}

/** Rejects with `Problem`. A browser refuses to read a file that has changed since its choice. */
async function readFile(file: File): Promise<Uint8Array> {
  if (file.size > FILE_BYTES_MAX)
    throw new Problem(413, "The file is too large: use quordctl import --in-parts.");
  const content = await file.arrayBuffer().catch(() => {
    throw new Problem(400, "The file has changed, or cannot be read. Choose it again.");
  });
  return new Uint8Array(content);
}

function Advice({ tone, message }: { tone: "danger" | "warning"; message: string }): VNode {
  return (
    <Notice tone={tone}>
      <Text isMultiline value={withFieldNames(message)} />
    </Notice>
  );
}

const totalOf = ({ counts }: ImportPreview): number =>
  counts.added + counts.changed + counts.deleted;

/**
 * What an import writes. It deletes the keys whose change is "deleted", and its undo deletes the
 * "added" ones. A long preview does not list all changes.
 */
function writeOf(preview: ImportPreview, deletes: "deleted" | "added"): Write {
  const { changes, counts, folder } = preview;
  if (totalOf(preview) > changes.length) {
    const of = { prefix: keyOf(folder) };
    return { of, deleted: counts[deletes] > 0 ? of : [], isPartial: true };
  }
  const deleted = changes.filter(({ type }) => type === deletes);
  return { of: changes.map(keyOf), deleted: deleted.map(keyOf) };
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
    const parsed = { format: "entries", "has-properties": list.hasProperties };
    const preview = await ask({ params: { ...params, ...parsed }, body: list.body });
    return { ...preview, warnings: [...list.warnings, ...preview.warnings] };
  }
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
      {warnings.length > 0 && <Advice tone="warning" message={warnings.join("\n")} />}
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
