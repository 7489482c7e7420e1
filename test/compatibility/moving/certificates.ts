import { readFileSync, writeFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { Agent, request } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import type { Shell } from "./shell.ts";

const profile = (...usages: string[]): object => ({
  expiry: "8760h",
  usages: ["signing", "key encipherment", ...usages],
});
const PROFILES = { member: profile("server auth", "client auth"), client: profile("client auth") };

/**
 * Has cfssl make `NAME.pem` and `NAME-key.pem` for `ca`, `server`, `peer`, `client` and `root`.
 * Those of members are valid for this machine and for `hosts`.
 */
export async function makeCertificates(shell: Shell, hosts: readonly string[] = []): Promise<void> {
  const signing = { default: { expiry: "8760h" }, profiles: PROFILES };
  writeFileSync(join(shell.dir, "ca-config.json"), JSON.stringify({ signing }));
  const signed = "-ca=ca.pem -ca-key=ca-key.pem -config=ca-config.json";
  const member = `${signed} -profile=member -hostname=${["localhost", "127.0.0.1", ...hosts]}`;
  const recipes = {
    ca: "-initca",
    server: member,
    peer: member,
    client: `${signed} -profile=client`,
    root: `${signed} -profile=client`,
  };
  for (const [name, flags] of Object.entries(recipes)) {
    // Kubernetes grants this organization all rights.
    const names = [{ O: name === "client" ? "system:masters" : "etcd" }];
    const CSR = JSON.stringify({ CN: name, key: { algo: "rsa", size: 2048 }, names });
    await shell.run(`echo "$CSR" | cfssl gencert ${flags} - | cfssljson -bare ${name}`, { CSR });
  }
}

/** Sends a request with a JSON body. Rejects unless the status is 2xx. */
export type Send = (method: string, path: string, body?: object) => Promise<IncomingMessage>;

/** HTTPS to a port of this machine, with the certificate `client`. */
export function httpsTo(port: number, { dir }: Shell): Send {
  const [ca, cert, key] = ["ca", "client", "client-key"].map((name) =>
    readFileSync(join(dir, `${name}.pem`)),
  );
  const agent = new Agent({ ca, cert, key, keepAlive: true });
  const headers = { "content-type": "application/json" };
  return (method, path, body) =>
    new Promise((resolve, reject) => {
      request({ host: "127.0.0.1", port, method, path, agent, headers }, (response) => {
        if (response.statusCode! < 300) return resolve(response);
        const refuse = (said: string) =>
          reject(new Error(`${method} ${path}: ${response.statusCode} ${said}`));
        text(response).then(refuse, reject);
      })
        .on("error", reject)
        .end(JSON.stringify(body));
    });
}
