/** Who gets in over TLS, and who does not. */
import {
  across,
  curl,
  grpc,
  HEALTH,
  JSON_RANGE,
  plainGrpc,
  replacing,
  sClient,
  startError,
} from "./probes.ts";
import { ALONE, type Case, MUTUAL, type Probe, type Scenario, showing } from "./fixture.ts";

const scenario = (name: string, flags: string, ...cases: Case[]): Scenario => ({
  name,
  servers: [flags],
  cases,
});

/** Certificates of `certificates.ts`, and what a server with `list.der` does with their clients. */
const CLIENTS: readonly (readonly [who: string, outcome: string])[] = [
  ["client", "served"],
  ["nameless", "served"],
  ["rsa", "served"],
  ["p384", "served"],
  ["ed25519", "served"],
  ["elsewhere", "served"],
  ["below-middle", "served"],
  ["", "refused"],
  ["expired", "refused"],
  ["early", "refused"],
  ["revoked", "refused"],
  ["self-signed", "refused"],
  ["server-only", "refused"],
  ["of-twin", "refused"],
  ["of-new", "refused"],
  ["without-chain", "refused"],
  ["below-client", "refused"],
  ["below-revoked-middle", "refused"],
  ["below-expired-middle", "refused"],
];

const suite = (name: string): Probe =>
  sClient(`-tls1_2 -cipher ${name}:@SECLEVEL=0`, /Cipher is (\w\S+)/);
const alpn = (names: string): Probe =>
  sClient(`-alpn ${names}`, /^New, TLS[^]*^(ALPN protocol: .*|No ALPN)/m);
const shownName = sClient("", /^subject=CN ?= ?(.*)/m);

const pinging = across(async (_, session) => {
  for (let i = 0; i < 6 && !session.destroyed; i++) await new Promise((done) => session.ping(done));
});

const HTTP = "https://127.0.0.1:#2/version";
const METRICS = "https://127.0.0.1:#3/metrics";
const PEER = "--http1.1 https://127.0.0.1:#4/version";

const LISTENERS: readonly Scenario[] = [
  scenario(
    "one port",
    `${MUTUAL} --client-crl-file=@/list.der --host-whitelist=good`,
    ...(["TLSv1.2", "TLSv1.3"] as const).flatMap((maxVersion) =>
      CLIENTS.map(
        ([who, outcome]): Case => [
          `${who || "no certificate"}, ${maxVersion}`,
          grpc(who, { maxVersion }),
          outcome,
        ],
      ),
    ),
    ["HTTP/2", curl("client"), "2:200"],
    ["HTTP/1.1", curl("client", `--http1.1 ${HEALTH}`), "1.1:200"],
    ["no ALPN", curl("client", `--no-alpn ${HEALTH}`), "1.1:200"],
    ["JSON over HTTP/2", curl("client", JSON_RANGE), "2:200"],
    ["JSON over HTTP/1.1", curl("client", `--http1.1 ${JSON_RANGE}`), "1.1:200"],
    ["a host outside the whitelist", curl("client", `-H Host:bad ${HEALTH}`), "2:200"],
    ["revoked, HTTP/1.1", curl("revoked", `--http1.1 ${HEALTH}`), "refused"],
    ["HTTP without TLS", curl("", "http://127.0.0.1:#1/health"), "refused"],
    ["gRPC without TLS", plainGrpc, "refused"],
    ["the client expects another name", grpc("client", { servername: "other.test" }), "refused"],
    ["ALPN of both", alpn("http/1.1,h2"), "ALPN protocol: h2"],
    ["ALPN of HTTP/1.1", alpn("http/1.1"), "ALPN protocol: http/1.1", "No ALPN"],
    ["ALPN of another protocol", alpn("imap"), "refused"],
    ["the authorities are named", sClient("", /CA names\nCN ?= ?(.*)/), "ca"],
    ["frequent pings without calls", pinging, "served"],
  ),
  scenario(
    "a port each",
    `${MUTUAL} --client-crl-file=@/list.der --listen-client-http-urls=https://127.0.0.1:#2
    --listen-metrics-urls=https://0.0.0.0:#3 --listen-peer-urls=https://0.0.0.0:#4
    --initial-advertise-peer-urls=https://127.0.0.1:#4 --name=m --peer-crl-file=@/list.der
    --peer-cert-file=@/server.crt --peer-key-file=@/server.key --peer-trusted-ca-file=@/ca.crt`,
    ["gRPC", grpc("client"), "served"],
    ["gRPC, revoked (CVE-2026-59818)", grpc("revoked"), "refused"],
    ["gRPC, no certificate", grpc(""), "refused"],
    ["HTTP/2 on the port of gRPC", curl("client"), "2:415"],
    ["HTTP/1.1 on the port of gRPC", curl("client", `--http1.1 ${HEALTH}`), "refused"],
    ["gRPC on the port of HTTP", grpc("client", { at: "#2" }), "HTTP 404"],
    ["gRPC on the port of metrics", grpc("client", { at: "#3" }), "HTTP 404"],
    ["JSON on the port of metrics", curl("client", JSON_RANGE.replace("#1", "#3")), "2:404"],
    ["HTTP", curl("elsewhere", HTTP), "2:200"],
    ["metrics, IPv4-mapped client", curl("server", METRICS), "2:200"],
    ["metrics, certificate for another address", curl("elsewhere", METRICS), "refused"],
    ["peer, IPv4-mapped client", curl("server", PEER), "1.1:200"],
    ["peer, certificate for another address", curl("elsewhere", PEER), "refused"],
    ...Object.entries({ HTTP, metrics: METRICS, peer: PEER }).flatMap(([port, url]) =>
      ["", "revoked", "expired", "of-twin"].map(
        (who): Case => [`${port}, ${who || "no certificate"}`, curl(who, url), "refused"],
      ),
    ),
    [
      "peer, new authority",
      replacing({ "ca.crt": "new-ca.crt" }, curl("of-new", `-k ${PEER}`)),
      "1.1:200",
      "refused",
    ],
  ),
  scenario(
    "http and https on one port",
    `${MUTUAL} --listen-client-urls=http://127.0.0.1:#1,https://127.0.0.1:#1 --host-whitelist=good`,
    ["gRPC with TLS", grpc("client"), "served"],
    ["gRPC without TLS", plainGrpc, "served"],
    ["HTTP with TLS", curl("client"), "2:200"],
    ["HTTP without TLS, foreign host", curl("", "http://127.0.0.1:#1/health"), "1.1:421"],
    ["no certificate", grpc(""), "refused"],
  ),
  scenario(
    "unixs",
    `${MUTUAL} --listen-client-urls=unixs://@/socket --client-crl-file=@/list.der`,
    ["gRPC", grpc("server", { at: "@/socket" }), "served"],
    ["HTTP", curl("client", "--unix-socket @/socket https://localhost/health"), "2:200"],
    ["revoked", grpc("revoked", { at: "@/socket" }), "refused"],
  ),
  scenario(
    "--auto-tls",
    `${ALONE} --auto-tls`,
    ["unverified", grpc("", { rejectUnauthorized: false }), "served"],
    ["verified", grpc(""), "refused"],
    [
      "verified by its own file",
      curl("", `--cacert @/data/fixtures/client/cert.pem ${HEALTH}`),
      "2:200",
    ],
  ),
];

const ALGORITHMS: readonly Scenario[] = [
  scenario(
    "RSA in PKCS 1",
    `${showing("rsa")} --key-file=@/pkcs1.key`,
    ["no certificate is needed", grpc(""), "served"],
    ["a foreign certificate does no harm", grpc("of-new"), "served"],
    ["TLS 1.0", sClient("-tls1 -cipher ALL:@SECLEVEL=0"), "refused"],
    ["TLS 1.1", sClient("-tls1_1 -cipher ALL:@SECLEVEL=0"), "refused"],
    ...["ECDHE-RSA-AES256-GCM-SHA384", "ECDHE-RSA-CHACHA20-POLY1305", "ECDHE-RSA-AES128-SHA"].map(
      (name): Case => [name, suite(name), name],
    ),
    ...["AES128-GCM-SHA256", "AES128-SHA", "ECDHE-RSA-AES128-SHA256", "DHE", "eNULL", "aNULL"].map(
      (name): Case => [name, suite(name), "refused"],
    ),
    ["the best suite of TLS 1.2", suite("AESGCM"), "ECDHE-RSA-AES128-GCM-SHA256"],
  ),
  scenario(
    "listed suites",
    `${showing("rsa")} --tls-max-version=TLS1.2
    --cipher-suites=TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,TLS_RSA_WITH_AES_256_GCM_SHA384`,
    ["listed", suite("AES256-GCM-SHA384"), "AES256-GCM-SHA384"],
    ["not listed", suite("ECDHE-RSA-AES256-GCM-SHA384"), "refused"],
    ["TLS 1.3 above the highest version", sClient("-tls1_3"), "refused"],
  ),
  scenario(
    "Ed25519",
    `${showing("ed25519")} --tls-min-version=TLS1.3`,
    ["TLS 1.3", grpc(""), "served"],
    ["TLS 1.2 below the lowest version", sClient("-tls1_2"), "refused"],
  ),
];

const TRUST: readonly Scenario[] = [
  scenario(
    "an intermediate as authority",
    `${showing("below-middle")} --trusted-ca-file=@/middle.crt`,
    ["signed by the intermediate", grpc("without-chain"), "served"],
    ["signed by the root above it", grpc("client"), "refused"],
    ["no certificate, without --client-cert-auth", grpc(""), "refused"],
  ),
  scenario("no authority", `${showing("server")} --client-cert-auth`, [
    "any certificate",
    grpc("client"),
    "refused",
  ]),
  scenario(
    "allowed hosts",
    `${MUTUAL} --client-cert-allowed-hostname=localhost,one.apps.test`,
    ["by name", grpc("server"), "served"],
    ["by wildcard", grpc("wildcard"), "served"],
    ["another host", grpc("elsewhere"), "refused"],
    ["the host as common name only", grpc("only-cn"), "refused"],
  ),
  {
    name: "configuration file",
    servers: ["--config-file=@/config.yml"],
    configFile: `
data-dir: @/data
listen-peer-urls: http://127.0.0.1:#9
listen-client-urls: https://127.0.0.1:#1
listen-metrics-urls: https://127.0.0.1:#3
client-transport-security:
  cert-file: @/both.pem
  key-file: @/both.pem
  trusted-ca-file: @/ca.crt
  client-cert-auth: true
  allowed-cn: [client, elsewhere]
  skip-client-san-verification: true`,
    cases: [
      ["an allowed common name", grpc("client"), "served"],
      ["another common name", grpc("rsa"), "refused"],
      ["metrics, certificate for another address", curl("elsewhere", METRICS), "2:200"],
    ],
  },
  scenario(
    "files that change",
    `${MUTUAL} --client-crl-file=@/crl`,
    ["the list is missing", grpc("client"), "refused"],
    ["the list appears", replacing({ crl: "empty-list.der" }, grpc("revoked")), "served"],
    ["the list grows", replacing({ crl: "list.der" }, grpc("revoked")), "refused"],
    ["the list is damaged", replacing({ crl: "half.crt" }, grpc("client")), "served", "refused"],
    ["the list is damaged, revoked", grpc("revoked"), "refused"],
    [
      "half a certificate",
      replacing({ crl: "list.der", "server.crt": "half.crt" }, shownName),
      "server",
      "refused",
    ],
    [
      "a certificate before its key",
      replacing({ "server.crt": "renewed.crt" }, shownName),
      "server",
      "refused",
    ],
    ["its key", replacing({ "server.key": "renewed.key" }, shownName), "renewed"],
    [
      "an open connection",
      across((fixture) =>
        replacing({ "server.crt": "rsa.crt", "server.key": "rsa.key" }, shownName)(fixture),
      ),
      "served",
    ],
    ["half an authority", replacing({ "ca.crt": "half.crt" }, grpc("client")), "served"],
    ["a new authority", replacing({ "ca.crt": "new-ca.crt" }, grpc("of-new")), "served", "refused"],
    ["the former authority", grpc("client"), "refused", "served"],
  ),
];

const BAD_STARTS: readonly (readonly [name: string, flags: string, error: string])[] = [
  [
    "no certificate",
    ALONE,
    "TLS key/cert (--cert-file, --key-file) must be provided for client url https://127.0.0.1:#1 with HTTPS scheme",
  ],
  [
    "no certificate for metrics",
    `${ALONE} --listen-client-urls=http://127.0.0.1:#1 --listen-metrics-urls=https://127.0.0.1:#3`,
    "client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url",
  ],
  [
    "no key",
    `${MUTUAL} --key-file=`,
    "KeyFile and CertFile must both be present[key: , cert: @/server.crt]",
  ],
  ["a missing file", showing("none"), "open @/none.crt: no such file or directory"],
  ["an encrypted key", `${MUTUAL} --key-file=@/encrypted.key`, "tls: failed to parse private key"],
  [
    "another key",
    `${MUTUAL} --key-file=@/client.key`,
    "tls: private key does not match public key",
  ],
  [
    "swapped files",
    `${ALONE} --cert-file=@/server.key --key-file=@/server.crt`,
    "tls: failed to find certificate PEM data in certificate input, but did find a private key; PEM inputs may have been switched",
  ],
  ["a key as authority", `${MUTUAL} --trusted-ca-file=@/ca.key`, "x509: malformed tbs certificate"],
];

export const TABLE: readonly Scenario[] = [
  ...LISTENERS,
  ...ALGORITHMS,
  ...TRUST,
  ...BAD_STARTS.map(([name, flags, error]) => scenario("start", flags, [name, startError, error])),
];
