import { lstatSync } from "node:fs";
import { resolve } from "node:path";
import type { Address } from "../../../wire/sockets/index.ts";
import { TlsIdentity, type TlsSettings } from "../../../wire/tls/index.ts";
import { TLS_DEFAULTS } from "../../shared/index.ts";
import { type HttpOptions, HttpServer } from "../pages/http-server.ts";
import type { Section } from "../part.ts";
import type { Setting } from "../setting.ts";

const LISTEN: Address = { kind: "tcp", secure: false, host: "127.0.0.1", port: 8500 };

/** `http`: the API of `/v1/`, targets for Prometheus, health and metrics. */
export const read: Section = (setting, cluster) => {
  const keys = setting.keys({ optional: ["listen", "tls", "hosts", "cors"] });
  const options: HttpOptions = {
    listen: keys.listen?.oneOrMore().map(readAddress) ?? [LISTEN],
    tls: keys.tls && readServerTls(keys.tls),
    hosts: keys.hosts?.texts() ?? [],
    cors: keys.cors?.oneOrMore().map(readOrigin) ?? [],
  };
  // The API opens its own connections, for callers who do not get the agent's identity. So the part
  // must also restart when the cluster settings change.
  const settings = { options, cluster };
  return [{ name: "http", settings, start: (agent) => HttpServer.open(options, agent) }];
};

/** Returns the origin as a browser sends it. The setting may include the default port. */
function readOrigin(setting: Setting): string {
  const url = URL.parse(setting.text());
  if (url !== null && url.href === `${url.origin}/`) return url.origin;
  return setting.fail("expected an origin without a path, such as https://shop.example");
}

function readAddress(setting: Setting): Address {
  const name = /^unix:(?:\/\/)?(.+)/.exec(setting.text())?.[1];
  if (name === undefined) return { kind: "tcp", secure: false, ...setting.hostPort() };
  const path = resolve(setting.folder, name);
  // Listening would delete an existing file at this path.
  const found = setting.blame(() => lstatSync(path, { throwIfNoEntry: false }));
  if (found?.isSocket() === false) setting.fail(`${path} exists, and is not a socket`);
  return { kind: "unix", secure: false, path };
}

function readServerTls(setting: Setting): TlsSettings {
  const keys = setting.keys({ needed: ["cert-file", "key-file"], optional: ["trusted-ca-file"] });
  const tls = {
    ...TLS_DEFAULTS,
    certFile: keys["cert-file"].path(),
    keyFile: keys["key-file"].path(),
    trustedCaFile: keys["trusted-ca-file"]?.path() ?? "",
  };
  setting.blame(() => new TlsIdentity(tls).check());
  return tls;
}
