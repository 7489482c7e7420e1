/** A fake S3 server that gives scripted answers. */
import { createHash } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingHttpHeaders, type ServerResponse } from "node:http";
import type { AddressInfo, Server } from "node:net";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import type { TestContext } from "node:test";
import type { StoreOptions } from "./open.ts";
import { s3Settings } from "./s3-settings.ts";
import { S3Store } from "./s3.ts";

export const KEYS = { AWS_ACCESS_KEY_ID: "id", AWS_SECRET_ACCESS_KEY: "secret" };

export type Answer = (response: ServerResponse, body: Buffer) => unknown;

export const says =
  (status: number, body: string | Buffer = "", headers = {}): Answer =>
  (response) =>
    response.writeHead(status, headers).end(body);

export const fails = (status: number, code: string, message = "no\x1b"): Answer =>
  says(status, `<Error><Code>${code}</Code><Message>${message}</Message></Error>`);

/** Confirms an upload with its MD5. */
export const takes: Answer = (response, body) =>
  response.writeHead(200, { etag: `"${createHash("md5").update(body).digest("hex")}"` }).end();

/** Lists objects by their names and sizes. */
export function listing(sizes: Readonly<Record<string, number>>): Answer {
  const rows = Object.entries(sizes).map(
    ([name, size]) => `<Contents><Key>p/${name}</Key><Size>${size}</Size></Contents>`,
  );
  return says(200, `<ListBucketResult>${rows.join("")}</ListBucketResult>`);
}

export const zeros = (bytes: number): Readable => Readable.from([Buffer.alloc(bytes)]);

export interface Setup extends Partial<StoreOptions> {
  readonly silenceMs?: number;
}

/** `s3://b/p`, with three tries and no pauses to speak of. */
export function storeAt(endpoint: string, { flags, env, silenceMs = 60_000 }: Setup): S3Store {
  const options = { flags: { "s3-endpoint": endpoint, ...flags }, env: { ...KEYS, ...env } };
  return new S3Store(s3Settings("s3://b/p", options), { tries: 3, pauseMs: 1, silenceMs });
}

/** Resolves with the port, on loopback. The server ends with the test. */
export async function listen(t: TestContext, server: Server): Promise<number> {
  server.on("connection", (socket) => t.after(() => socket.destroy()));
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  return (server.address() as AddressInfo).port;
}

/** A store whose server gives these answers, one after the other. */
export async function scripted(t: TestContext, answers: Answer[], setup: Setup = {}) {
  const requests: string[] = [];
  const headers: IncomingHttpHeaders[] = [];
  const server = createServer((request, response) => {
    requests.push(`${request.method} ${request.url} ${request.headers.range ?? ""}`.trim());
    headers.push(request.headers);
    buffer(request).then(
      (body) => answers.shift()?.(response, body),
      () => {},
    );
  });
  const endpoint = `http://127.0.0.1:${await listen(t, server)}`;
  return { requests, headers, endpoint, store: storeAt(endpoint, setup) };
}
