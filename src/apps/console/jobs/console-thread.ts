/** The thread that runs one job for `runner.ts`, and then ends. */
import { once } from "node:events";
import { parentPort, workerData } from "node:worker_threads";
import { SerialQueue } from "../../../common/base/index.ts";
import {
  type CallContext,
  Client,
  dial,
  LONG_LIVED_CLIENT,
  StatusError,
  type Unary,
} from "../../../client/core/index.ts";
import { jsonText, Problem, problemOf, Query } from "../../../server/http-api/index.ts";
import { FLATTENING } from "../../../wire/key-files/index.ts";
import { exportPrefix, importFile, previewImport, renamePrefix } from "../api/prefix.ts";
import { previewOf } from "../api/preview.ts";
import type { Job, JobName, JobRequest } from "../api/request.ts";
import type { CallResult, FromThread } from "./protocol.ts";

const HANDLERS: Readonly<Record<JobName, (request: JobRequest) => Promise<object>>> = {
  export: exportPrefix,
  import: importFile,
  previewImport,
  rename: renamePrefix,
  previewRename: previewOf(renamePrefix),
};

// An import finds at most 32 MB unchanged, and etcd advises requests of at most 10 MiB. Without
// this limit, aliases could make a list of 500 MB in one step, which nothing can interrupt.
FLATTENING.charactersMax = 43_000_000;

/** Has the runner make its calls, with the rights and the deadline of the request. */
class RelayedClient extends Client {
  readonly #calls = new SerialQueue();

  override async forward(
    { path, retry }: Unary<unknown, unknown>,
    request: Uint8Array,
    { receiveBytesMax }: CallContext,
  ): Promise<Uint8Array> {
    const result = await this.#calls.run(async (): Promise<CallResult> => {
      post({ kind: "call", method: { path, retry }, request, receiveBytesMax });
      return (await once(parentPort!, "message"))[0];
    });
    if (result instanceof Uint8Array) return result;
    throw new StatusError(result.code, result.message, result.isUnprocessed);
  }
}

async function run({ name, isWrite, rawQuery, parameters, bytes }: Job): Promise<void> {
  const client = new RelayedClient({ ...LONG_LIVED_CLIENT, endpoints: [], dial });
  const query = new Query(rawQuery, parameters);
  try {
    const answer = await HANDLERS[name]({ client, query, bytes, context: {} });
    const json = new TextEncoder().encode(jsonText(answer));
    post({ kind: "answer", json }, [json.buffer]);
  } catch (error) {
    const problem = error instanceof StatusError ? problemOf(error, { isWrite }) : error;
    if (!(problem instanceof Problem)) throw error;
    const { status, message, fields } = problem;
    post({ kind: "problem", status, message, fields });
  }
}

function post(message: FromThread, transferred: ArrayBuffer[] = []): void {
  parentPort!.postMessage(message, transferred);
}

void run(workerData);
