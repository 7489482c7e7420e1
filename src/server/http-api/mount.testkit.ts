/** `/v1/` in front of a client, as the agent serves it. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { join } from "node:path";
import type { Client } from "../../client/core/index.ts";
import { Access, Http1Server, Intake, Web } from "../grpc-and-json/index.ts";
import { type ClientMount, httpApiOfClient } from "./index.ts";
import { freshDir } from "../../../test/lib/processes.ts";
import { ApiClient } from "../../../test/lib/clients/api-client.ts";

export async function mount(client: Client, options: Partial<ClientMount> = {}) {
  const onError = assert.ifError;
  const usual = { listener: "tcp", access: new Access(), onBug: onError } as const;
  const httpApi = httpApiOfClient(client, { ...usual, ...options });
  const web = new Web({ pages: { folders: [], find: () => undefined }, httpApi, onError });
  const intake = new Intake({ turnIsSpent: () => false, soon: setImmediate });
  const http = new Http1Server({ web, intake, onError });
  const sockets: Socket[] = [];
  const server = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => {
    sockets.push(socket.on("error", () => {}));
    http.accept(socket, new Uint8Array(), () => {});
  });
  const path = options.listener === "unix" ? join(freshDir(), "socket") : undefined;
  await once(server.listen(path ? { path } : { host: "127.0.0.1", port: 0 }), "listening");
  const close = (): void => {
    for (const each of [server, http, httpApi]) each.close();
    for (const socket of sockets) socket.destroy();
  };
  const api = new ApiClient(path ?? `127.0.0.1:${(server.address() as AddressInfo).port}`);
  return { api, httpApi, [Symbol.dispose]: close };
}
