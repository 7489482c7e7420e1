/**
 * Starts each command of an installation with each kind of TLS setting. Node's modules for TLS and
 * cryptography load late, and behave differently by the order of loading. So each process here uses
 * TLS in one place only: a second place would load the modules for the first.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { ServerCredentials } from "@grpc/grpc-js";
import { endWithUs, freePort, freshDir, type Ran, run } from "../../lib/processes.ts";
import { until } from "../../lib/until.ts";
import { Collector } from "../../compatibility/traces/collector.ts";
import { type Flags, type Kind, KINDS, SYSTEM_TRUST, type Use } from "./kinds.ts";

export interface Installation {
  readonly name: string;
  /** The folder with the commands. */
  readonly bin: string;
  /** Only for the package: its Node.js, and a program that calls `connect` with a JSON argument. */
  readonly library?: { readonly node: string; readonly program: string };
}

/** Declares the tests of an installation. */
export function testTls(installation: Installation, kinds: readonly Kind[] = KINDS): void {
  void test(`TLS of ${installation.name}`, { concurrency: 2 }, async (all) => {
    const plain = await new Fixture(all, installation).member("http");
    const tryKind = async (t: TestContext, kind: Kind): Promise<void> => {
      const secure = await new Fixture(t, installation, kind.env).member("https", kind.listener);
      for (const use of Object.keys(USES) as Use[]) {
        if (kind.except?.includes(use) || (use === "quord/client" && !installation.library))
          continue;
        await t.test(use, (one) =>
          USES[use](new Fixture(one, installation, kind.env), { ...kind, plain, secure }),
        );
      }
    };
    await Promise.all(kinds.map((kind) => all.test(kind.name, (t) => tryKind(t, kind))));
  });
}

/** A kind, with the URLs of a member that has no TLS, and of one that has this kind. */
type Given = Kind & { readonly plain: string; readonly secure: string };

const USES: Readonly<Record<Use, (fixture: Fixture, given: Given) => Promise<void>>> = {
  async quordctl(fixture, { secure, served, refused }) {
    await fixture.put(secure, served);
    await fixture.isRefused(secure, refused);
  },

  async "quord/client"(fixture, { secure, served: { cacert, cert, key } }) {
    const { node, program } = fixture.installation.library!;
    const options = { endpoints: [secure], tls: { caFile: cacert, certFile: cert, keyFile: key } };
    assert.deepEqual(await fixture.run(node, program, JSON.stringify(options)), PUT);
  },

  async gateway(fixture, { secure, served }) {
    const flags = { endpoints: secure, "trusted-ca-file": served["cacert"] ?? "" };
    await fixture.put(`https://${await fixture.proxy("gateway", flags)}`, served);
  },

  async "proxy as client"(fixture, { secure, served }) {
    await fixture.put(await fixture.proxy("grpc-proxy", { endpoints: secure, ...served }));
  },

  async "proxy as server"(fixture, { plain, listener, served, refused }) {
    const flags = renamed(listener, /^(?=cipher)/, "listen-");
    const url = `https://${await fixture.proxy("grpc-proxy", { endpoints: plain, ...flags })}`;
    await fixture.put(url, served);
    await fixture.isRefused(url, refused);
  },

  async peers(fixture, { listener }) {
    const urls = { a: `https://${await freeAddress()}`, b: `https://${await freeAddress()}` };
    const members = Object.entries(urls).map(([name, url]) =>
      fixture.member("http", {
        ...renamed(listener, /^client-|^(?!tls-|cipher)/, "peer-"),
        name,
        "listen-peer-urls": url,
        "initial-advertise-peer-urls": url,
        "initial-cluster": `a=${urls.a},b=${urls.b}`,
      }),
    );
    // A member is ready only after both have committed an entry.
    await Promise.all(members);
  },

  async traces(fixture, { listener, served }) {
    const read = (flag: string): Buffer => readFileSync(listener[flag]!);
    const ca = "trusted-ca-file" in listener ? read("trusted-ca-file") : null;
    const own = { cert_chain: read("cert-file"), private_key: read("key-file") };
    const collector = await Collector.start(ServerCredentials.createSsl(ca, [own], ca !== null));
    fixture.t.after(() => collector.close());
    Object.assign(fixture.env, {
      OTEL_BSP_SCHEDULE_DELAY: "10",
      OTEL_EXPORTER_OTLP_COMPRESSION: "gzip",
      OTEL_EXPORTER_OTLP_CERTIFICATE: served["cacert"] ?? "",
      OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE: served["cert"] ?? "",
      OTEL_EXPORTER_OTLP_CLIENT_KEY: served["key"] ?? "",
    });
    const url = await fixture.member("http", {
      "enable-distributed-tracing": "true",
      "distributed-tracing-address": collector.address,
      "distributed-tracing-sampling-rate": "1000000",
    });
    await fixture.put(url);
    await fixture.until(() => collector.spans.some(({ name }) => name === "put"));
  },
};

/** Standard error stays empty: a new Node.js would print its deprecations there. */
const PUT: Ran = { code: 0, stdout: "OK\n", stderr: "" };

/** The processes of one test. They end with the test. */
class Fixture {
  readonly t: TestContext;
  readonly installation: Installation;
  readonly env: Record<string, string>;
  /** The output of all servers. */
  #log = "";

  constructor(t: TestContext, installation: Installation, env: Kind["env"] = {}) {
    this.t = t;
    this.installation = installation;
    this.env = { QUORD_NODE: installation.library?.node ?? "", ...SYSTEM_TRUST, ...env };
  }

  /** Resolves to the URL for clients when the member is ready. */
  async member(scheme: "http" | "https", flags: Flags = {}): Promise<string> {
    const url = `${scheme}://${await freeAddress()}`;
    const peer = `http://${await freeAddress()}`;
    await this.#serve(
      words({
        "listen-client-urls": url,
        "advertise-client-urls": url,
        "listen-peer-urls": peer,
        ...flags,
      }),
    );
    return url;
  }

  /** Resolves to `host:port` when the proxy is ready. */
  async proxy(command: "gateway" | "grpc-proxy", flags: Flags): Promise<string> {
    const address = await freeAddress();
    await this.#serve([command, "start", ...words({ "listen-addr": address, ...flags })]);
    return address;
  }

  async put(endpoints: string, flags: Flags = {}): Promise<void> {
    const ran = await this.#put({ endpoints, ...flags }, 30_000);
    assert.deepEqual(ran, PUT, ran.stderr + this.#log);
    assert.doesNotMatch(this.#log, /^\(node:/m);
  }

  /** quordctl retries until its timeout. If that ends before the first refusal, it is doubled. */
  async isRefused(endpoints: string, flags: Flags, timeoutMs: number = 200): Promise<void> {
    const bare = new Fixture(this.t, this.installation);
    const { code, stderr } = await bare.#put({ endpoints, ...flags }, timeoutMs);
    assert.notEqual(code, 0, "a client was served that must be refused");
    if (/tls: |EOF|reset by peer|broken pipe/.test(stderr)) return;
    assert.ok(timeoutMs < 10_000, stderr);
    await this.isRefused(endpoints, flags, 2 * timeoutMs);
  }

  run(...command: readonly string[]): Promise<Ran> {
    return run("env", [...words(this.env, ""), ...command]);
  }

  until(holds: () => boolean): Promise<void> {
    return until(holds).catch(() => assert.fail(this.#log));
  }

  #put(flags: Flags, timeoutMs: number): Promise<Ran> {
    const all = { ...flags, "dial-timeout": `${timeoutMs}ms`, "command-timeout": `${timeoutMs}ms` };
    return this.run(join(this.installation.bin, "quordctl"), ...words(all), "put", "a", "1");
  }

  async #serve(args: readonly string[]): Promise<void> {
    const options = { cwd: freshDir(), env: { ...process.env, ...this.env } };
    const child = spawn(join(this.installation.bin, "quord"), args, options);
    const closed = once(child, "close");
    endWithUs(child);
    this.t.after(() => child.kill("SIGKILL") && closed);
    let output = "";
    for (const stream of [child.stdout, child.stderr]) {
      stream.on("data", (chunk: Buffer) => {
        output += chunk;
        this.#log += chunk;
      });
    }
    await this.until(() => output.includes("notified init daemon") || child.exitCode !== null);
    assert.equal(child.exitCode, null, output);
  }
}

const freeAddress = async (): Promise<string> => `127.0.0.1:${await freePort()}`;

function words(flags: Flags, prefix: string = "--"): string[] {
  return Object.entries(flags).map(([name, value]) => `${prefix}${name}=${value}`);
}

function renamed(flags: Flags, from: RegExp, to: string): Flags {
  return Object.fromEntries(
    Object.entries(flags).map(([name, value]) => [name.replace(from, to), value]),
  );
}
