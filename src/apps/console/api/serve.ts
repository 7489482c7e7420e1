import { isUtf8 } from "node:buffer";
import { bytesToText, textToBytes } from "../../../common/base/index.ts";
import { canceled, Deadline } from "../../../client/core/index.ts";
import type { RequestHead } from "../../../server/grpc-and-json/index.ts";
import { Problem, Query, type Reply, shown } from "../../../server/http-api/index.ts";
import { type ApiRequest, Download, type Route } from "./request.ts";
import { ROUTES } from "./routes.ts";

const REQUEST_MS = 15_000;

/** Answers a signed-in user's request with the handler in `ROUTES`. Rejects if the handler does. */
export async function serveRoute(
  head: RequestHead,
  reply: Reply,
  { principal, bytes, isTeam }: Pick<ApiRequest, "principal" | "bytes" | "isTeam">,
): Promise<void> {
  const { handler, parameters, takesBytes } = routeOf(head);
  const { signal } = reply;
  const answer = await handler({
    client: principal.client,
    principal,
    query: new Query(head.rawQuery, parameters),
    body: takesBytes ? {} : jsonObjectOf(bytes),
    bytes,
    signal,
    context: { signal, deadline: Deadline.in(REQUEST_MS) },
    isTeam,
  });
  if (answer instanceof Download) await sendFile(answer, reply, principal.client.closed);
  else reply.json(answer);
}

function routeOf({ method, rawPath }: RequestHead): Route {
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
  try {
    const value = isUtf8(bytes) ? JSON.parse(bytesToText(bytes)) : undefined;
    if (value !== null && typeof value === "object" && !Array.isArray(value)) return value;
  } catch {
    // Falls through to the `Problem` below.
  }
  throw new Problem(400, "the body must be a JSON object in UTF-8");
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
