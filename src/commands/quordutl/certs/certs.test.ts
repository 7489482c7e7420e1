import assert from "node:assert/strict";
import { generateKeyPairSync, type KeyObject, X509Certificate } from "node:crypto";
import fs, {
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { tlsFilesProblem } from "../../../wire/tls/index.ts";
import {
  authorityCertificate,
  canServe,
  hostsOf,
  newKey,
  parseCertificate,
} from "../../../wire/x509/index.ts";
import { type Run, runUtl } from "../testkit.ts";
import { DAY_MS } from "./plan.ts";
import { readSubjects } from "./subjects.ts";

const top = mkdtempSync(join(tmpdir(), "certs-"));
after(() => rmSync(top, { recursive: true }));

const LOOPBACK = "127.0.0.1 ::1";

class Fixture {
  readonly folder = mkdtempSync(join(top, "out-"));
  readonly path = (file: string): string => join(this.folder, file);
  readonly read = (file: string): string => readFileSync(this.path(file), "utf8");
  readonly x509 = (name: string): X509Certificate => new X509Certificate(this.read(`${name}.crt`));
  readonly hosts = (name: string): string =>
    hostsOf(parseCertificate(this.x509(name).raw)).join(" ");

  try(line: string): Promise<Run> {
    return runUtl(["certs", "--timeout=5m", `--out=${this.folder}`, ...line.split(" ")]);
  }

  async run(line: string): Promise<Run> {
    const run = await this.try(line);
    assert.equal(run.status, 0, run.err);
    return run;
  }

  /** Asserts that the command fails with this error, and changes no file. */
  async refuses(line: string, error: RegExp): Promise<void> {
    const before = this.contents();
    const { status, err } = await this.try(line);
    assert.match(err, error);
    assert.deepEqual([status, this.contents()], [1, before]);
  }

  contents(): Record<string, string> {
    return Object.fromEntries(readdirSync(this.folder).map((file) => [file, this.read(file)]));
  }

  /** Puts an authority from elsewhere into the folder. */
  putAuthority(key: KeyObject, daysLeft: number): void {
    const validity = { from: new Date(0), until: new Date(Date.now() + daysLeft * DAY_MS) };
    writeFileSync(this.path("ca.crt"), authorityCertificate(key, validity));
    writeFileSync(this.path("ca.key"), key.export({ type: "pkcs8", format: "pem" }));
  }

  /** Asserts that the pairs are whole, and that the folder's authority has signed them. */
  check(...names: readonly string[]): void {
    for (const name of names) {
      const pair = { certFile: this.path(`${name}.crt`), keyFile: this.path(`${name}.key`) };
      const files = { ...pair, caFile: this.path("ca.crt") };
      assert.equal(tlsFilesProblem(files, { usage: "client" }), undefined, name);
    }
  }
}

test("one run makes an authority, members that are no users, and clients that cannot serve", async () => {
  const out = new Fixture();
  await out.run("m1.example m2.example --client app");
  out.check("m1", "m2", "root", "app");
  assert.equal(out.hosts("m1"), `m1.example localhost ${LOOPBACK}`);
  const roles = ["m1", "root", "app"].map((name) => parseCertificate(out.x509(name).raw));
  assert.deepEqual(
    roles.map((one) => [one.subject.commonName, canServe(one), one.isAuthority]),
    [
      ["", true, false],
      ["root", false, false],
      ["app", false, false],
    ],
  );
  assert.ok(out.x509("m1").validFromDate.getTime() < Date.now() - DAY_MS / 2, "for late clocks");
  for (const file of readdirSync(out.folder)) {
    assert.equal(statSync(out.path(file)).mode & 0o777, file.endsWith(".key") ? 0o600 : 0o644);
  }
});

test("a later run replaces only the certificates that it names, and no key", async () => {
  const out = new Fixture();
  await out.run("m1.example m2.example --client app");
  const changedBy = async (line: string): Promise<string> => {
    const before = out.contents();
    await out.run(line);
    return readdirSync(out.folder)
      .filter((file) => out.read(file) !== before[file])
      .join(" ");
  };
  assert.equal(await changedBy("m1.example m3.example"), "m1.crt m3.crt m3.key root.crt");
  assert.equal(await changedBy("--client app --days 7"), "app.crt");
  rmSync(out.path("app.key"));
  assert.equal(await changedBy("--client app"), "app.crt app.key");
  rmSync(out.path("m2.key"));
  assert.match((await out.run("m2.example")).out, /^kept .*\nrekeyed .*\nrenewed .*root\n$/);
  writeFileSync(out.path("app.key"), out.read("m3.key"));
  assert.match((await out.run("--client app")).out, /^rekeyed .*user app$/m);
  out.check("m1", "m2", "m3", "root", "app");
});

test("a renewal keeps a member's hosts, unless it gives the name and the hosts", async () => {
  const out = new Fixture();
  await out.run("m1.example,10.0.0.1");
  await out.run("m1.example,lb.example");
  assert.equal(out.hosts("m1"), `m1.example lb.example localhost 10.0.0.1 ${LOOPBACK}`);
  await out.run("m1=new.example");
  assert.equal(out.hosts("m1"), `new.example localhost ${LOOPBACK}`);
});

test("the files of one holder are never given to another", async () => {
  const out = new Fixture();
  await out.run("db.east.example --client app");
  await out.refuses("db.west.example", /db\.crt is the certificate of db\.east\.example/);
  await out.refuses("--client db", /db\.crt is the certificate of db\.east\.example/);
  await out.refuses("app=app.example", /app\.crt is the certificate of the user app/);
});

test("an authority that is incomplete, damaged, mismatched or expired is never replaced", async () => {
  const pem = { type: "pkcs8", format: "pem" } as const;
  const encrypted = newKey().export({ ...pem, cipher: "aes-128-cbc", passphrase: "secret" });
  const cases: readonly (readonly [Record<string, string | Buffer | undefined>, RegExp])[] = [
    [{ "ca.key": undefined }, /has ca\.crt but no ca\.key/],
    [{ "ca.crt": undefined }, /has ca\.key but no ca\.crt/],
    [{ "ca.crt": undefined, "ca.key": undefined }, /has m1\.crt but no ca\.crt and ca\.key/],
    [{ "ca.crt": "" }, /ca\.crt is damaged/],
    [{ "ca.key": "" }, /ca\.key is damaged/],
    [{ "ca.key": encrypted }, /ca\.key is damaged or encrypted/],
    [{ "ca.key": newKey().export(pem) }, /ca\.key is not the key of ca\.crt/],
    [{ "m1.key": "" }, /m1\.key is damaged or encrypted; delete it/],
  ];
  const out = new Fixture();
  await out.run("m1.example");
  const good = out.contents();
  for (const [changes, error] of cases) {
    for (const [file, text] of Object.entries({ ...good, ...changes })) {
      if (text === undefined) rmSync(out.path(file), { force: true });
      else writeFileSync(out.path(file), text);
    }
    await out.refuses("m2.example m1.example", error);
  }
  for (const end of ["crt", "key"]) writeFileSync(out.path(`ca.${end}`), good[`root.${end}`]!);
  await out.refuses("m2.example", /ca\.crt cannot sign m2\.crt/);
  out.putAuthority(newKey(), -1);
  await out.refuses("m2.example", /ca\.crt expired on/);
});

test("a link to an authority's key that is away is not taken for an empty folder", async () => {
  const out = new Fixture();
  fs.symlinkSync(join(top, "unmounted"), out.path("ca.key"));
  assert.match((await out.try("m1.example")).err, /ca\.key: no such file/);
  assert.deepEqual(readdirSync(out.folder), ["ca.key"]);
});

test("an authority from elsewhere signs, also from a bundle, and no certificate outlives it", async () => {
  const keys = [
    generateKeyPairSync("rsa", { modulusLength: 2048 }),
    generateKeyPairSync("ec", { namedCurve: "P-384" }),
    generateKeyPairSync("ed25519"),
  ];
  for (const { privateKey } of keys) {
    const out = new Fixture();
    out.putAuthority(newKey(), 1000);
    const other = out.read("ca.crt");
    out.putAuthority(privateKey, 30);
    const own = out.x509("ca");
    writeFileSync(out.path("ca.crt"), other + out.read("ca.crt"));
    assert.match((await out.run("m1.example")).err, /Warning: the certificates end early/);
    assert.ok(out.x509("m1").checkIssued(own) && out.x509("m1").verify(own.publicKey));
    assert.equal(out.x509("m1").validTo, own.validTo);
  }
});

test("runs at the same time agree on one authority", async () => {
  const out = new Fixture();
  const runs = await Promise.all([1, 2, 3].map((n) => out.run(`m${n}.example`)));
  assert.equal(runs.filter((run) => /^created .*ca\.crt/.test(run.out)).length, 1);
  out.check("m1", "m2", "m3", "root");
});

test("after a crash before any of its renames, the same command completes the folder", async (t) => {
  const { renameSync } = fs;
  let left = Infinity;
  t.mock.method(fs, "renameSync", (from: string, to: string) => {
    if (left-- === 0) throw Object.assign(new Error("crash"), { syscall: "rename", code: "EIO" });
    renameSync(from, to);
  });
  syncBuiltinESMExports();
  t.after(() => (t.mock.restoreAll(), syncBuiltinESMExports()));
  const files = ["ca.crt", "ca.key", "m1.crt", "m1.key", "root.crt", "root.key"];
  for (const done of files.keys()) {
    const out = new Fixture();
    left = done;
    assert.equal((await out.try("m1.example")).status, 1);
    const key = out.contents()["ca.key"];
    await out.run("m1.example");
    out.check("m1", "root");
    assert.deepEqual(readdirSync(out.folder), files);
    if (done > 0) assert.equal(out.read("ca.key"), key);
  }
});

test("hosts are read as people write them", () => {
  const cases = [
    ["M1.Example.", "m1 m1.example"],
    ["10.0.0.1:2380", "10.0.0.1 10.0.0.1"],
    ["FD00:0::1", "fd00__1 fd00::1"],
    ["::ffff:10.0.0.1", "10.0.0.1 10.0.0.1"],
    ["a=https://[fd00::1]:2380", "a fd00::1"],
    ["A=https://m1.example:2380/", "A m1.example"],
    ["*.store.svc", "tls *.store.svc"],
    ["bücher.example", "xn--bcher-kva xn--bcher-kva.example"],
    [`m1.${"x".repeat(63)}.example`, `m1 m1.${"x".repeat(63)}.example`],
  ] as const;
  for (const [text, expected] of cases) {
    const [member] = readSubjects({ members: [text], clients: [] });
    assert.equal(member?.kind === "member" && `${member.name} ${member.hosts[0]}`, expected);
  }
});

test("names that would leave the folder, or take the files of another, are refused", () => {
  const hosts = [
    "",
    "*",
    "a.*.example",
    "a..b",
    "10.0.0.256",
    "a b",
    "../a",
    "a/b",
    "ü/a",
    "a,",
    "m=",
  ];
  const names = ["", "..", "../a", "a/b", ".a", "-a", "a\n", "ca", "CA", "x".repeat(65)];
  const refused = [
    ...[...hosts, "ca.example", "ROOT.example"].map((host) => ({ members: [host], clients: [] })),
    ...[...names, "root"].map((name) => ({ members: [`${name}=m1.example`], clients: [] })),
    ...[...names, "tls"].map((name) => ({ members: [], clients: [name] })),
    { members: ["db.east.example", "DB.west.example"], clients: [] },
    { members: ["app.example"], clients: ["App"] },
    { members: [], clients: [] },
  ];
  for (const given of refused)
    assert.throws(() => readSubjects(given), Error, JSON.stringify(given));
});
