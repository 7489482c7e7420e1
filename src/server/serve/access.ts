import { hostname } from "node:os";
import { type Config, isLocalUrl } from "../config/index.ts";
import { Access } from "../grpc-and-json/index.ts";

/**
 * Which web pages a member serves. Its own hosts are those of its URLs, and its machine's name if
 * other machines can connect. A test server must not ask for that name: Deno would prompt for it.
 * Only the client port may give `hasUsers`, since the other ports ask for no password.
 */
export function accessOf(config: Config, hasUsers: () => boolean = () => false): Access {
  const { cors, hostWhitelist, hasLoopbackPages } = config;
  const urls = [...config.advertiseClientUrls, ...config.advertisePeerUrls];
  const advertised = urls.flatMap((url) => URL.parse(url)?.hostname ?? []);
  const ownHosts = [...advertised, ...advertised.flatMap(serviceNamesOf)];
  const { listenClientUrls, listenClientHttpUrls, listenMetricsUrls } = config;
  if (![...listenClientUrls, ...listenClientHttpUrls, ...listenMetricsUrls].every(isLocalUrl))
    ownHosts.push(hostname());
  return new Access({ cors, hostWhitelist, ownHosts, hasLoopbackPages, hasUsers });
}

/** The host of a pod of a StatefulSet in Kubernetes: `SET-0.SERVICE.NAMESPACE.svc.DOMAIN`. */
const POD_HOST = /^([^.]+)-\d+\.([^.]+)\.([^.]+)\.svc(\..+)?$/;

/**
 * The names of the Services that lead to a pod, such as `quord.shop` and `quord-members.shop` for
 * `quord-0.quord-members.shop.svc`. Charts name the Service for clients after the StatefulSet.
 */
function serviceNamesOf(host: string): string[] {
  const match = POD_HOST.exec(host);
  if (match === null) return [];
  const [, set, service, namespace, domain = ""] = match;
  const names = [`${set}.${namespace}`, `${service}.${namespace}`];
  return [...names, ...names.map((name) => `${name}.svc${domain}`)];
}
