import { useEffect, useMemo, useState } from "preact/hooks";
import { formatBytes } from "../../../../common/base/index.ts";
import type { MemberInfo } from "../../../console/api/cluster-types.ts";
import { Button } from "../../parts/button.tsx";
import { Dialog } from "../../parts/dialog.tsx";
import { Notice, ProblemNotice } from "../../parts/states.tsx";
import { toast } from "../../parts/toast.tsx";
import { Problem, request, saveFile, useAction } from "../../shell/api.ts";
import { useSession } from "../../shell/session.ts";
import { largestOf } from "./members.tsx";
import { Meter } from "../../parts/meter.tsx";

/**
 * A complete snapshot is a multiple of 512 bytes, followed by a SHA-256 of 32 bytes. So its length
 * shows whether the checksum is there; etcd makes the same test.
 */
const BLOCK_BYTES = 512;
const DIGEST_BYTES = 32;

export function Snapshot({ members }: { members: readonly MemberInfo[] }) {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <Button icon="download" onClick={() => setOpen(true)}>
        Snapshot
      </Button>
      {isOpen && (
        <SnapshotDialog sizeBytes={largestOf(members)?.sizeBytes} onClose={() => setOpen(false)} />
      )}
    </>
  );
}

function SnapshotDialog({
  sizeBytes,
  onClose,
}: {
  sizeBytes: number | undefined;
  onClose: () => void;
}) {
  const { isReadOnly } = useSession();
  const [received, setReceived] = useState(0);
  const abort = useMemo(() => new AbortController(), []);
  useEffect(() => () => abort.abort(), []);
  const { run, isBusy, problem } = useAction(async () => {
    const file = await fetchSnapshot(abort.signal, setReceived);
    const name = `snapshot-${new Date().toISOString().replaceAll(/[-:]|\.\d+/g, "")}.db`;
    saveFile(file, name);
    toast(`Downloaded ${name}, ${formatBytes(file.size)}`);
    onClose();
  });
  const footer = (
    <>
      <Button onClick={onClose}>{isReadOnly ? "Close" : "Cancel"}</Button>
      {!isReadOnly && (
        <Button kind="primary" icon="download" isBusy={isBusy} onClick={() => run()}>
          Download
        </Button>
      )}
    </>
  );
  return (
    <Dialog title="Download a snapshot" onClose={onClose} footer={footer}>
      <p>
        One file{sizeBytes !== undefined && ` of about ${formatBytes(sizeBytes)}`} with all keys,
        their history, the users and the hashes of their passwords. Keep it as safe as the cluster.
      </p>
      <p class="muted">
        <code>quordutl snapshot restore</code> makes a new cluster out of it.
      </p>
      {isReadOnly && (
        <Notice>
          A read-only console gives no snapshot, because of those hashes. Use{" "}
          <code>quordctl snapshot save</code>.
        </Notice>
      )}
      {isBusy && (
        <p class="muted">
          {formatBytes(received)} received <Meter share={received / (sizeBytes ?? Infinity)} />
        </p>
      )}
      {problem?.status === 403 ? (
        <Notice tone="danger">
          A snapshot needs the role root. Ask an administrator, or use another user.
        </Notice>
      ) : (
        <ProblemNotice problem={problem} />
      )}
    </Dialog>
  );
}

/**
 * Downloads a snapshot. The console cuts the connection if the checksum fails. A proxy that speaks
 * HTTP/1.0 hides such a cut, so the file's length is checked too: it shows whether the checksum has
 * arrived.
 */
async function fetchSnapshot(signal: AbortSignal, onBytes: (count: number) => void): Promise<Blob> {
  let count = 0;
  onBytes(count);
  const counter = new TransformStream<Uint8Array, Uint8Array>({
    transform: (piece, output) => {
      onBytes((count += piece.length));
      output.enqueue(piece);
    },
  });
  const { body } = await request("POST", "/api/cluster/snapshot", { signal });
  const file = await new Response(body!.pipeThrough(counter)).blob().catch(() => {});
  if (file !== undefined && file.size % BLOCK_BYTES === DIGEST_BYTES) return file;
  const hint = "Try again; for more than the browser can hold, use quordctl snapshot save.";
  throw new Problem(502, `The transfer broke off, and no file was saved. ${hint}`);
}
