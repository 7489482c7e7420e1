/** The thread that runs one job for `runner.ts`, and then ends. */
import { once } from "node:events";
import { parentPort, workerData } from "node:worker_threads";
import { SerialQueue } from "../../../common/base/index.ts";
import { type Client, decodeReply, StatusError } from "../../../client/core/index.ts";
import { jsonText, Problem, problemOf, Query } from "../../../server/http-api/index.ts";
import { FLATTENING } from "../../../wire/key-files/index.ts";
import { encodeMessage } from "../../../wire/proto/index.ts";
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

const calls = new SerialQueue();

/** Has the runner make a call, with the rights and the deadline of the request. */
const call: Client["call"] = async (method, message, { receiveBytesMax } = {}) => {
  const { path, retry } = method;
  const request = encodeMessage(method.request, message);
  const result = await calls.run(async (): Promise<CallResult> => {
    post({ kind: "call", method: { path, retry }, request, receiveBytesMax });
    return (await once(parentPort!, "message"))[0];
  });
  if (result instanceof Uint8Array) return decodeReply(method, result, message);
  throw new StatusError(result.code, result.message, result.isUnprocessed);
};

async function run({ name, isWrite, rawQuery, parameters, bytes }: Job): Promise<void> {
  // No job opens a stream. A whole client would load node:net: see `tools/build.ts`.
  const client = { call } as Client;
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

// To pass an uncaught error on, Node loads node:v8, which would abort the process of a release.
run(workerData).catch((error: Error) => post({ kind: "bug", stack: `${error.stack}` }));
