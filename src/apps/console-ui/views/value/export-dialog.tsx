import { useState } from "preact/hooks";
import { bytesToAnyText, counted } from "../../../../common/base/index.ts";
import type { ExportAnswer } from "../../../console/api/value-types.ts";
import { Button, CopyButton } from "../../parts/button.tsx";
import { Dialog } from "../../parts/dialog.tsx";
import { Loaded, Notice } from "../../parts/states.tsx";
import { Tabs } from "../../parts/tabs.tsx";
import { Text } from "../../parts/text.tsx";
import { getJson, saveFile, useLoad } from "../../shell/api.ts";
import { keyOf } from "../../shell/bytes.ts";
import { useRoute } from "../../shell/router.ts";
import { tooCostlyOf } from "./costly/too-costly.ts";
import { Lines } from "./viewer.tsx";

const FORMATS = [
  { id: "json", title: "JSON" },
  { id: "yaml", title: "YAML" },
  { id: "env", title: ".env" },
  { id: "properties", title: ".properties" },
] as const;

/** The file of `quordctl export`, of the revision that the tree shows. */
export function ExportDialog({ prefix, onClose }: { prefix: Uint8Array; onClose: () => void }) {
  const rev = useRoute().number("rev");
  const [format, setFormat] = useState<(typeof FORMATS)[number]["id"]>("yaml");
  const load = useLoad(
    (signal) =>
      getJson<ExportAnswer>("/api/export", { prefix, format, rev }, signal).catch(async (error) => {
        const { folder } = tooCostlyOf(error);
        return (await import("./costly/large-files.ts")).exportInPage(
          folder,
          { format, rev },
          signal,
        );
      }),
    [format],
  );
  const { data } = load;
  const save = () => {
    if (data === undefined) return;
    const stem =
      bytesToAnyText(prefix)
        .match(/[\p{L}\p{N}]+/gu)
        ?.join("-") ?? "keys";
    saveFile(new Blob([data.text]), `${stem}.${format}`);
    onClose();
  };
  const footer = (
    <>
      <Button onClick={onClose}>Cancel</Button>
      <Button kind="primary" type="submit" icon="download" disabled={!data}>
        Download
      </Button>
    </>
  );
  return (
    <Dialog isWide title="Export keys" footer={footer} onClose={onClose} onSubmit={save}>
      <div class="value-frame value-file">
        <div class="value-bar">
          <Tabs label="Format" tabs={FORMATS} selected={format} onSelect={setFormat} />
          <span class="grow" />
          {data && <CopyButton text={data.text} label="Copy the file" />}
        </div>
        <div key={format} class="value-content" role="tabpanel" aria-label="File" tabIndex={0}>
          <Loaded load={load} needs="the permission to read all of these keys">
            {({ text }) => (
              <Lines
                text={text}
                language={format === "json" || format === "yaml" ? format : "text"}
              />
            )}
          </Loaded>
        </div>
      </div>
      {data && (
        <p class="muted">
          {counted(data.count, "key")} <Below folder={keyOf(data.folder)} />, as of revision{" "}
          {data.revision}.
        </p>
      )}
      {data && data.leased > 0 && (
        <Notice>Keys that are left out, because they have a lease: {data.leased}</Notice>
      )}
    </Dialog>
  );
}

export function Below({ folder }: { folder: Uint8Array }) {
  return folder.length === 0 ? (
    <>in the whole store</>
  ) : (
    <>
      below <Text class="mono" value={folder} />
    </>
  );
}
