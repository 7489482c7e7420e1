import { isUtf8 } from "node:buffer";
import { bytesToText, textToBytes } from "../../../common/base/index.ts";
import { canceled, type Client, Deadline, prefixRange } from "../../../client/core/index.ts";
import type { RequestHead } from "../../../server/grpc-and-json/index.ts";
import { keyJson, Problem, Query, type Reply, shown } from "../../../server/http-api/index.ts";
import { fail } from "../../../wire/proto/index.ts";
import type { Principal } from "../access/principal.ts";
import { optionsIn } from "./import-file.ts";
import { folderIn } from "./prefix.ts";
import { type ApiRequest, Download, type Job, JobTooCostly, type Route } from "./request.ts";
import { ROUTES } from "./routes.ts";
import { rightsOf } from "./users.ts";
import type { TooCostly } from "./value-types.ts";

const REQUEST_MS = 15_000;
const PART_BYTES = 256 * 1024;
/**
 * The most commas, colons and opening brackets of a body. A value of 3 bytes can take 60 bytes of
 * memory, so the length alone is no limit. An edit of one key has 9 such marks.
 */
const JSON_MARKS_MAX = 200_000;
/** A job splits a file into lines in one step, which no limit of memory can interrupt. */
const LINES_MAX = 1_000_000;

/** Runs a job in its thread, and resolves with the answer as JSON. */
interface Jobs {
  run(job: Job, client: Client, signal: AbortSignal): Promise<Uint8Array>;
}

type Given = Pick<ApiRequest, "principal" | "client" | "bytes" | "isTeam" | "aborts"> & {
  jobs: Jobs;
};

/** Answers a signed-in user's request with the route's handler. Rejects if the handler does. */
export async function serveRoute(
  { handler, parameters, takesBytes }: Route,
  { method, rawQuery }: RequestHead,
  reply: Reply,
  { jobs, ...given }: Given,
): Promise<void> {
  const { principal, bytes } = given;
  const { signal } = reply;
  const query = new Query(rawQuery, parameters);
  const body = takesBytes ? {} : jsonObjectOf(bytes);
  if (typeof handler === "string") {
    if (!query.is("format", "entries") && hasMoreThan(LINES_MAX, "\n\r", bytes))
      throw new TooCostlyProblem("the file has too many lines: use quordctl", query);
    const job = { name: handler, isWrite: method !== "GET", rawQuery, parameters, bytes };
    const json = await jobs.run(job, principal.client, signal).catch((error: unknown) => {
      throw error instanceof JobTooCostly ? new TooCostlyProblem(error.message, query) : error;
    });
    return await sendJson(json, reply);
  }
  const context = { signal, deadline: Deadline.in(REQUEST_MS) };
  const answer = await handler({ ...given, query, body, signal, context });
  if (answer instanceof Download) await sendFile(answer, reply, principal.client.closed);
  else reply.json(answer);
}

class TooCostlyProblem extends Problem {
  readonly #tooCostly: TooCostly;

  constructor(detail: string, query: Query) {
    super(413, detail);
    this.#tooCostly = { folder: keyJson(folderIn(query)), options: optionsIn(query) };
  }

  override get json(): object {
    return { ...super.json, tooCostly: this.#tooCostly };
  }
}

/**
 * Rejects with `Problem` if the user's roles show that the request will be denied. It decides
 * nothing else: the members check each call.
 */
export async function checkRights(
  { readsFolder, parameters }: Route,
  { rawQuery }: RequestHead,
  { client, name }: Principal,
  signal: AbortSignal,
): Promise<void> {
  if (!readsFolder) return;
  const folder = folderIn(new Query(rawQuery, parameters));
  const context = { signal, deadline: Deadline.in(REQUEST_MS) };
  const { read } = (await rightsOf({ client, context }, name!)).check(prefixRange(folder));
  // The keys of a file may all lie in the part of the folder that the user may read.
  if (!read.isAllowed && !read.isPartly) throw new Problem(403, fail("permissionDenied").message);
}

/** Throws `Problem` if there is none. */
export function findRoute({ method, rawPath }: RequestHead): Route {
  const rows = Object.entries(ROUTES).filter(([name]) => name.split(" ")[1] === rawPath);
  const [, route] = rows.find(([name]) => name === `${method} ${rawPath}`) ?? [];
  if (route !== undefined) return route;
  if (rows.length === 0) throw new Problem(404, `there is no path ${shown(rawPath)}`);
  const allowed = rows.map(([name]) => name.split(" ")[0]).join(", ");
  throw new Problem(405, `this path takes ${allowed}`, { Allow: allowed });
}

/**
 * Parses a body as a JSON object; an empty body counts as `{}`. Throws `Problem` for anything else,
 * without the parser's message, which could quote a password from the body.
 */
export function jsonObjectOf(bytes: Uint8Array): Record<string, unknown> {
  if (bytes.length === 0) return {};
  if (hasMoreThan(JSON_MARKS_MAX, ",:[{", bytes))
    throw new Problem(413, "the body has too many values");
  try {
    const value = isUtf8(bytes) ? JSON.parse(bytesToText(bytes)) : undefined;
    if (value !== null && typeof value === "object" && !Array.isArray(value)) return value;
  } catch {
    // Falls through to the `Problem` below.
  }
  throw new Problem(400, "the body must be a JSON object in UTF-8");
}

/** Whether the ASCII characters `marks` occur more than `most` times in all. */
function hasMoreThan(most: number, marks: string, bytes: Uint8Array): boolean {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  let count = 0;
  for (const mark of Buffer.from(marks)) {
    for (let at = buffer.indexOf(mark); at >= 0; at = buffer.indexOf(mark, at + 1))
      if (++count > most) return true;
  }
  return false;
}

/** Sends JSON in parts, because the connection copies what it is given. */
async function sendJson(json: Uint8Array, reply: Reply): Promise<void> {
  reply.begin({ "Content-Type": "application/json" });
  for (let at = 0; at < json.length && !reply.signal.aborted; at += PART_BYTES)
    await reply.writeBytes(json.subarray(at, at + PART_BYTES));
  reply.end();
}

/**
 * Streams a download. `ended` aborts when the session ends, and after that no further part is sent.
 */
async function sendFile(
  { fileName, parts }: Download,
  reply: Reply,
  ended: AbortSignal,
): Promise<void> {
  const fields = {
    "Content-Type": "application/octet-stream",
    "Content-Disposition": `attachment; filename="${fileName}"`,
    // nginx would copy the file to its disk, and go on sending it after the session has ended.
    "X-Accel-Buffering": "no",
  };
  for await (const part of parts) {
    if (ended.aborted) throw canceled();
    if (!reply.hasBegun) reply.begin(fields);
    await reply.writeBytes(typeof part === "string" ? textToBytes(part) : part);
    if (reply.signal.aborted) return;
  }
  if (reply.hasBegun) reply.end();
  else reply.send(200, fields, "");
}
