import type { Flag } from "../../../common/command-line/index.ts";
import { parseEndpoint } from "../../../client/core/index.ts";
import {
  checkProxyFlags,
  checkProxyTls,
  openGrpcProxy,
  type ProxyFlags,
  proxyFlags,
} from "../../grpc-proxy/index.ts";
import type { Section } from "../part.ts";
import type { Setting } from "../setting.ts";

type Name = keyof ProxyFlags;

/** The flag `debug` is left out: the agent has one log, whose level is `log-level`. */
const NAMES: Name[] = (Object.keys(proxyFlags) as Name[]).filter((name) => name !== "debug");
const PATH = /^(cert|key|cacert|data-dir|.*-file)$/;

/** `proxy`: the keys are the flags of `quord grpc-proxy start`. */
export const read: Section = (setting, { endpoints, tls }) => {
  const keys = setting.keys({ optional: NAMES });
  keys["listen-addr"]?.hostPort();
  const inherited: Partial<ProxyFlags> = {
    endpoints: tls === undefined ? endpoints : endpoints.map(withTls),
    ...(tls && { cacert: tls.caFile, cert: tls.certFile, key: tls.keyFile }),
    ...(tls && { "insecure-skip-tls-verify": tls.unverified }),
    ...(keys["listen-addr"] && { "advertise-client-url": keys["listen-addr"].text() }),
  };
  const values = Object.entries<Flag>(proxyFlags).map(([name, flag]) => {
    const given = keys[name as Name];
    return [name, given ? valueOf(given, name, flag) : (inherited[name as Name] ?? flag.fallback)];
  });
  const flags = Object.fromEntries(values) as ProxyFlags;
  setting.blame(() => checkProxyFlags(flags));
  setting.blame(() => checkProxyTls(flags));
  return [{ name: "proxy", settings: flags, start: ({ logger }) => openGrpcProxy(flags, logger) }];
};

/**
 * Gives an endpoint a TLS scheme. If no TLS file is set, only the scheme makes the proxy use TLS.
 */
function withTls(endpoint: string): string {
  const { socket, target } = parseEndpoint(endpoint);
  return socket ? endpoint.replace(/^unix:/, "unixs:") : `https://${target}`;
}

function valueOf(setting: Setting, name: string, { kind }: Flag): unknown {
  switch (kind) {
    case "bool":
      return setting.bool();
    case "int":
    case "uint":
      return setting.integer();
    case "duration":
      return setting.durationMs();
    case "strings":
      return setting.texts();
    case "string":
      return PATH.test(name) && setting.text() !== "" ? setting.path() : setting.text();
  }
}
