/** Clients of `npm run suite -- tls`. None of them shares code with quord. */
import { type ClientHttp2Session, connect as connectHttp2 } from "node:http2";
import { type ConnectionOptions, connect } from "node:tls";
import { ctlProgram } from "../../lib/binaries.ts";
import { answers, RANGE, RANGE_FIELDS } from "../../lib/probe.ts";
import { pki } from "./certificates.ts";
import type { Probe, Fixture } from "./fixture.ts";

interface Way extends ConnectionOptions {
  /** The mark of a port, or the path of a socket. Without it `#1`. */
  readonly at?: string;
  readonly metadata?: Readonly<Record<string, string>>;
}

/** Opens an HTTP/2 connection that presents the certificate `who`, or none for "". */
function open(fixture: Fixture, who: string, way: Way = {}): ClientHttp2Session {
  const at = fixture.fill(way.at ?? "#1");
  const socket = connect({
    ...(at.startsWith("/") ? { path: at } : { host: "127.0.0.1", port: Number(at) }),
    ...(who !== "" && { cert: pki.read(`${who}.crt`), key: pki.read(`${who}.key`) }),
    ca: pki.read("ca.crt"),
    ALPNProtocols: ["h2"],
    ...way,
  });
  const session = connectHttp2("https://localhost", { createConnection: () => socket });
  return session.on("error", () => {});
}

/**
 * Makes a gRPC call, by default a range. Resolves to "served", to "refused" if the connection
 * fails, or else to the server's objection.
 */
export function call(
  session: ClientHttp2Session,
  metadata: Way["metadata"] = {},
  frame: Uint8Array = RANGE,
): Promise<string> {
  if (session.closed || session.destroyed) return Promise.resolve("refused");
  return new Promise((resolve) => {
    const read = (fields: Record<string, unknown>): void => {
      const { ":status": http = 200, "grpc-status": code, "grpc-message": text } = fields;
      if (http !== 200) resolve(`HTTP ${http}`);
      else if (code !== undefined) resolve(code === "0" ? "served" : String(text));
    };
    const stream = session.request({ ...RANGE_FIELDS, ...metadata });
    stream.on("response", read).on("trailers", read);
    stream.on("error", () => {}).on("close", () => resolve("refused"));
    stream.resume().end(frame);
  });
}

/** Reads a key over gRPC. */
export function grpc(who: string, way: Way = {}): Probe {
  return async (fixture) => {
    const session = open(fixture, who, way);
    return call(session, way.metadata).finally(() => session.destroy());
  };
}

export const plainGrpc: Probe = async (fixture) =>
  (await answers(Number(fixture.fill("#1")))) ? "served" : "refused";

/** Reads a key on a connection that was opened before `between` ran. */
export function across(between: (fixture: Fixture, session: ClientHttp2Session) => unknown): Probe {
  return async (fixture) => {
    const session = open(fixture, "client");
    await call(session);
    await between(fixture, session);
    return call(session).finally(() => session.destroy());
  };
}

/** Runs a probe after `Fixture.replace`. */
export function replacing(files: Readonly<Record<string, string>>, probe: Probe): Probe {
  return (fixture) => {
    fixture.replace(files);
    return probe(fixture);
  };
}

/** Flags of curl and of both command line clients that make them present the certificate `who`. */
export function as(who: string): string {
  return `--cacert @/ca.crt ${who === "" ? "" : `--cert @/${who}.crt --key @/${who}.key`}`;
}

export const HEALTH = "https://127.0.0.1:#1/health";
export const JSON_RANGE = '-d {"key":"YQ=="} https://127.0.0.1:#1/v3/kv/range';

/** The version of HTTP and the status, as in "2:200", or "refused". */
export function curl(who: string, words = HEALTH): Probe {
  return async (fixture) => {
    const quiet = "--noproxy * -s -o /dev/null -w %{http_version}:%{http_code}";
    const { code, stdout } = await fixture.run(`curl ${quiet} ${as(who)} ${words}`);
    return code === 0 ? stdout : "refused";
  };
}

/** The body that curl gets. */
export function body(who: string, words: string): Probe {
  return async (fixture) => (await fixture.run(`curl --noproxy * -s ${as(who)} ${words}`)).stdout;
}

/** The first group of `pattern` in the report of `openssl s_client`, or "refused". */
export function sClient(words: string, pattern = /^New, (TLS\S+),/m): Probe {
  return async (fixture) => {
    const files = "-CAfile @/ca.crt -cert @/client.crt -key @/client.key";
    const ran = await fixture.run(`openssl s_client -connect 127.0.0.1:#1 ${files} ${words}`);
    return pattern.exec(ran.stdout)?.[1] ?? "refused";
  };
}

/** The error with which the server has refused to start. */
export const startError: Probe = async (fixture) => {
  const member = fixture.members[0]!;
  if (member.alive()) return "started";
  // Other goroutines of etcd may log after its fatal line.
  const lines = member.log().split("\n");
  return JSON.parse(lines.findLast((line) => line.includes('"level":"fatal"'))!).error;
};

/**
 * Runs a line with etcdctl and with quordctl in the place of `CTL`. The outcome is the exit status
 * and the distinct matches of `pattern` in the output. If the programs differ, it has both.
 */
export function ctl(line: string, pattern = /^OK$/gm): Probe {
  return async (fixture) => {
    const outcomes = (["etcd", "quord"] as const).map(async (kind) => {
      const ran = await fixture.run(
        line.replace(/\bCTL\b/, ctlProgram(kind)).replaceAll("KIND", kind),
      );
      const found = new Set(fixture.mark(ran.stdout + ran.stderr).match(pattern));
      return [ran.code, ...[...found].toSorted()].join(" ");
    });
    return [...new Set(await Promise.all(outcomes))].join(" | quordctl: ");
  };
}
