import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { freshDir } from "../../../test/lib/processes.ts";
import { makeConfig } from "./config.ts";
import { readConfigFile } from "./file/config-file.ts";
import { parseFlags } from "./flags.ts";
import { checkOverridden, checkProtection, rootPasswordVariable } from "./protection.ts";

const OPEN = "--listen-client-urls=http://0.0.0.0:2379";
const MIXED = "--listen-client-urls=https://10.0.0.1:2379,http://10.0.0.1:4001";
const TLS = "--listen-client-urls=https://10.0.0.1:2379";
const PAIR = "--cert-file=c --key-file=k";
const OPEN_PEERS = "--listen-peer-urls=http://[::]:2380";
const PEER_FILES = "--peer-cert-file=c --peer-key-file=k --peer-trusted-ca-file=a";

function check(line: string, certs = ""): void {
  const flags = parseFlags([...line.split(" "), "--advertise-client-urls=http://a:1"], {});
  checkProtection({ ...makeConfig(flags), certs });
}

test("a protection that would have no effect is refused", () => {
  for (const [line, error] of [
    [`${OPEN} ${PAIR}`, "--cert-file does not protect http://0.0.0.0:2379"],
    [`${OPEN} --auto-tls`, "--auto-tls does not protect"],
    [`${OPEN},https://127.0.0.1:1 ${PAIR}`, "--cert-file does not protect"],
    [
      `${MIXED} ${PAIR} --client-cert-auth`,
      "--client-cert-auth does not protect http://10.0.0.1:4001",
    ],
    [`${MIXED} ${PAIR} --ca-file=a`, "--trusted-ca-file does not protect"],
    [
      `${TLS} ${PAIR} --client-cert-auth --listen-client-http-urls=HTTP://10.0.0.1:80`,
      "does not protect HTTP",
    ],
    [`${TLS} ${PAIR} --client-cert-allowed-cn=app`, "--client-cert-allowed-cn keeps nobody out"],
    [
      `${OPEN_PEERS} ${PEER_FILES} --peer-client-cert-auth`,
      "--peer-client-cert-auth does not protect",
    ],
    [
      `${OPEN_PEERS} ${PEER_FILES} --peer-cert-allowed-cn=m`,
      "--peer-cert-allowed-cn does not protect",
    ],
    [`${TLS} ${PAIR} --client-cert-auth`, "your own authority in --trusted-ca-file"],
    ["--listen-peer-urls=https://[::]:2380 --peer-client-cert-auth", "in --peer-trusted-ca-file"],
    ["--expected-cluster-id=7e2a", "only with --members-file"],
    ["--listen-peer-urls=https://10.0.0.1:2380 --peer-crl-file=r", "add --peer-trusted-ca-file"],
  ] as const)
    assert.throws(
      () => check(line),
      ({ message }: Error) => message.includes(error),
      line,
    );
  assert.throws(() => check(MIXED, "folder"), /--certs does not protect/);
});

test("open servers, loopback, metrics and the steps of a move to TLS are allowed", () => {
  for (const line of [
    `${OPEN} ${OPEN_PEERS} --client-cert-auth=false`,
    `${TLS},http://127.0.0.1:2379,http://[::1]:2379,unix://s:1 ${PAIR} --client-cert-auth --ca-file=a`,
    `${TLS} ${PAIR} --client-cert-auth --ca-file=a --listen-metrics-urls=http://0.0.0.0:2381`,
    `${OPEN} ${PAIR} --listen-metrics-urls=https://0.0.0.0:2381`,
    `${MIXED} ${PAIR}`,
    `${OPEN} ${OPEN_PEERS} ${PEER_FILES}`,
  ])
    assert.doesNotThrow(() => check(line), line);
});

test("SSL_CERT_FILE, which images set to the public authorities, is no authority of one's own", (t) => {
  t.mock.property(process, "env", { SSL_CERT_FILE: "/etc/ssl/certs/ca-certificates.crt" });
  assert.throws(() => check(`${TLS} ${PAIR} --client-cert-auth`), /your own authority/);
});

async function checkBeside(yaml: string, flags: string[], env: Record<string, string> = {}) {
  const path = join(freshDir(), "quord.yaml");
  writeFileSync(path, yaml);
  const line = parseFlags([`--config-file=${path}`, ...flags], env);
  checkOverridden(line, env, await readConfigFile(path));
}

test("an essential flag or variable that the configuration file overrides is refused", async () => {
  const file = "listen-client-urls: http://0.0.0.0:2379";
  for (const flag of [
    "--certs=c",
    "--client-cert-auth",
    "--peer-key-file=k",
    "--ca-file=a",
    "--wal-dir=w",
    TLS,
  ])
    await assert.rejects(
      checkBeside(file, [flag]),
      new RegExp(`${flag.split("=")[0]} does not count`),
    );
  for (const name of ["QUORD_CERTS", "ETCD_CLIENT_CERT_AUTH", "ETCD_DATA_DIR"])
    await assert.rejects(
      checkBeside(file, [], { [name]: "1" }),
      new RegExp(`${name} does not count`),
    );
  await assert.rejects(
    checkBeside("data-dir: /a", ["--data-dir=/b"]),
    /the data would be in \S*a;/,
  );
});

test("a setting beside the file is allowed if nothing is lost by ignoring it", async () => {
  const file = "data-dir: /a\nclient-transport-security: {client-cert-auth: true}";
  await checkBeside(file, [
    "--data-dir=/a/",
    "--client-cert-auth",
    "--auto-tls=false",
    "--name=x",
    OPEN,
  ]);
  await checkBeside(file, [], { ETCD_DATA_DIR: "/default/of/the/unit", ETCD_CERT_FILE: "" });
  await checkBeside("name: a", [], { ETCD_DATA_DIR: "/bitnami", BITNAMI_APP_NAME: "etcd" });
});

test("a TLS key in the wrong place of the configuration file is refused", async () => {
  for (const file of [
    "client-cert-auth: true",
    "peer-transport-security: {peer-trusted-ca-file: a}",
    "peer-transport-security: {peer-client-cert-auth: true}",
    "client-transport-securty: {trusted-ca-file: a}",
    "client-transport-security: {client_cert_auth: true}",
    "allowed-cn: [app]",
    "ETCD_DATA_DIR: /a",
  ])
    await assert.rejects(checkBeside(file, []), /does not count in that place/, file);
  await checkBeside("client-cert-auth: false\ncert-file:", []);
});

test("the refusal of a setting names a key that makes the setting count", async () => {
  const cipher = "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256";
  const misplaced = "peer-transport-security: {cipher-suites: [a]}";
  for (const [flag, value, yaml = value, file] of [
    ["client-crl-file", "list"],
    ["peer-crl-file", "list"],
    ["peer-key-file", "key"],
    ["client-cert-auth", "true"],
    ["peer-cert-allowed-cn", "a", "[a]"],
    ["client-cert-allowed-hostname", "a", "[a]"],
    ["tls-min-version", "TLS1.3"],
    ["cipher-suites", cipher, `[${cipher}]`, misplaced],
  ]) {
    const flags = [`--${flag}=${value}`];
    const refused = file === undefined ? checkBeside("name: a", flags) : checkBeside(file, []);
    const { message } = await refused.catch((error) => error);
    const [, key, group] = /; set (\S+) (?:under (\S+)|at the top)/.exec(message)!;
    await checkBeside(group ? `${group}: {${key}: ${yaml}}` : `${key}: ${yaml}`, flags);
  }
});

test("a misplaced demand for peers' certificates is allowed if an authority implies it", async () => {
  const file = "peer-transport-security: {peer-client-cert-auth: true, trusted-ca-file: a}";
  await checkBeside(file, ["--peer-client-cert-auth"]);
});

const DEMAND = "client-transport-security: {client-cert-auth: true}";

test("an essential setting in a later document or under a repeated key is refused", async () => {
  for (const file of [
    `name: a\n---\n${DEMAND}`,
    `name: a\n---\nname: b\n---\n${DEMAND}`,
    `${DEMAND}\nclient-transport-security: {cert-file: c}`,
    `client-transport-security:\n${DEMAND}\nclient-transport-security:`,
    "peer-transport-security: {ca-file: a, ca-file: ''}",
    "data-dir: /a\n---\ndata-dir: /b",
  ])
    await assert.rejects(
      checkBeside(file, []),
      /in a later document or under a repeated key/,
      file,
    );
  for (const file of [
    `---\n${DEMAND}\n---\n`,
    `${DEMAND}\n${DEMAND}\n---\n${DEMAND}`,
    `client-transport-security: {client-cert-auth: false}\n${DEMAND}`,
    "name: a\nname: b\n---\n- 1\n---\nname: *c\n---\nname: [",
  ])
    await checkBeside(file, []);
});

test("a root password in the environment counts, except under Bitnami's scripts", () => {
  assert.equal(rootPasswordVariable({ ETCD_ROOT_PASSWORD_FILE: "x" }), "ETCD_ROOT_PASSWORD_FILE");
  assert.equal(rootPasswordVariable({ ETCD_ROOT_PASSWORD: "" }), undefined);
  assert.equal(
    rootPasswordVariable({ ETCD_ROOT_PASSWORD: "x", BITNAMI_APP_NAME: "etcd" }),
    undefined,
  );
});
