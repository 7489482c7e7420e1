import http, { type ClientRequest } from "node:http";
import type { Socket } from "node:net";
import { networkErrorText, quoteText, systemErrorText } from "../../../common/base/index.ts";
import { after } from "../../../common/timers/index.ts";
import { dial, parseTcpAddress, proxyFor } from "../../../wire/sockets/index.ts";
import { clientFilesIn, readTlsFiles } from "../../../wire/tls/index.ts";
import { type ClientTls, fetchPage } from "../../../client/core/index.ts";
import type { Ctl } from "../ctl.ts";

/** The time allowed for the whole request. Go's default HTTP client allows it for connecting. */
const FETCH_MS = 30_000;

const METRIC = "process_resident_memory_bytes";

/**
 * The resident memory of a server in bytes, from its metrics. If they cannot be read, prints the
 * reason and returns 0.
 */
export async function residentBytes(ctl: Ctl, endpoint: string): Promise<number> {
  const url = /^https?:\/\//.test(endpoint) ? endpoint : `http://${endpoint}`;
  try {
    const page = await fetchMetrics(ctl, url);
    const line = page.split("\n").find((text) => text.startsWith(METRIC));
    const value = line?.slice(METRIC.length).trim() ?? "";
    if (value === "") ctl.out(`could not find: ${METRIC}\n`);
    return Number(value);
  } catch (error) {
    ctl.out(`${(error as Error).message}\n`);
    return 0;
  }
}

function fetchMetrics(ctl: Ctl, url: string): Promise<string> {
  const page = url.startsWith("https://")
    ? fetchPage(url, "/metrics", { tls: tlsOf(ctl), timeoutMs: FETCH_MS })
    : fetchPlain(url);
  return page.catch((error: Error) => {
    throw new Error(`fetch error: Get ${quoteText(`${url}/metrics`)}: ${networkErrorText(error)}`);
  });
}

function tlsOf({ flags }: Ctl): ClientTls {
  try {
    const given = { certFile: flags.cert, keyFile: flags.key, caFile: flags.cacert };
    const texts = readTlsFiles(clientFilesIn(flags.certs, given));
    return { ...texts, unverified: flags["insecure-skip-tls-verify"] };
  } catch (error) {
    throw new Error(`client certificate error: ${systemErrorText(error as Error)}`, {
      cause: error,
    });
  }
}

/** Fetches `/metrics` without TLS. Unlike `fetchPage`, this obeys `HTTP_PROXY`, as etcdctl does. */
function fetchPlain(url: string): Promise<string> {
  const { promise, resolve, reject } = Promise.withResolvers<string>();
  const request = requestOf(url);
  after(FETCH_MS, () => request.destroy(new Error("i/o timeout"))).unref();
  request.on("error", reject);
  request.on("response", (response) => {
    const chunks: Buffer[] = [];
    response.on("data", (chunk: Buffer) => chunks.push(chunk));
    response.on("end", () => resolve(Buffer.concat(chunks).toString()));
    response.on("error", reject);
  });
  request.end();
  return promise;
}

/**
 * Makes the request for `/metrics`: through the proxy that the environment names for this host, or
 * else over a connection that `dial` opens.
 */
function requestOf(url: string): ClientRequest {
  const { host, port } = parseTcpAddress(url);
  const where = { host, port, path: "/metrics" };
  const proxy = proxyFor({ scheme: "http", host, port }, process.env);
  if (proxy !== undefined) {
    return http.request({
      ...where,
      agent: new http.Agent({ proxyEnv: { HTTP_PROXY: proxy.url } }),
    });
  }
  const agent = new http.Agent();
  const createConnection = (_options: object, created: Created): void => {
    dial({ host, port }, { timeoutMs: FETCH_MS }).then((socket) => created(null, socket), created);
  };
  return http.request({ ...where, agent: Object.assign(agent, { createConnection }) });
}

type Created = (error: Error | null, socket?: Socket) => void;
