/** The flags and variables for TLS of quordctl beside those of etcdctl, against both servers. */
import { spawn } from "node:child_process";
import { ctlProgram } from "../../lib/binaries.ts";
import { endWithUs } from "../../lib/processes.ts";
import { as, ctl } from "./probes.ts";
import { MUTUAL, type Probe, type Scenario, showing } from "./fixture.ts";

const AT = "--endpoints=127.0.0.1:#1";
const SHOWN = "--cert @/client.crt --key @/client.key";
const UNKNOWN = "1 x509: certificate signed by unknown authority";

/** A put whose outcome includes complaints about certificates and files. */
const put = (flags: string, variables = ""): Probe =>
  ctl(
    `${variables} CTL ${flags} put a b`,
    /^OK$|x509: [^\\"\n]*|remote error: tls: [a-z ]*|^Error: (open|tls|KeyFile|empty).*/gm,
  );

/** Copies a key to a second server that trusts another authority. */
const mirror: Probe = async (fixture) => {
  await put(`${AT} ${as("client")}`)(fixture);
  const copies = (["etcd", "quord"] as const).map(async (kind) => {
    const line = `${AT} ${as("client")} make-mirror --prefix=a --dest-prefix=${kind}
      --dest-cacert=@/ca.crt --dest-cert=@/of-new.crt --dest-key=@/of-new.key 127.0.0.1:#3`;
    const child = spawn(ctlProgram(kind), fixture.fill(line).split(/\s+/), { stdio: "ignore" });
    endWithUs(child);
    const get = `${ctlProgram("etcd")} --endpoints=127.0.0.1:#3 ${as("of-new")} get ${kind}`;
    let copy = "";
    for (let tries = 0; tries < 500 && copy === ""; tries++) copy = (await fixture.run(get)).stdout;
    child.kill();
    return copy.trim().replace("\n", "=");
  });
  return (await Promise.all(copies)).join(" ");
};

const SERVERS = [
  `${MUTUAL} --listen-client-urls=https://127.0.0.1:#1,https://127.0.0.2:#1,unixs://@/localhost:1`,
  `${showing("only-cn")} --data-dir=@/second --listen-client-urls=https://127.0.0.1:#2
    --listen-peer-urls=http://127.0.0.1:#8`,
  `${MUTUAL} --data-dir=@/third --listen-client-urls=https://127.0.0.1:#3
    --listen-peer-urls=http://127.0.0.1:#7 --trusted-ca-file=@/new-ca.crt`,
];

export const CTL: readonly Scenario[] = [
  {
    name: "ctl",
    servers: SERVERS,
    cases: [
      ["no scheme", put(`${AT} ${as("client")}`), "0 OK"],
      ["https and a name", put(`--endpoints=https://localhost:#1 ${as("below-middle")}`), "0 OK"],
      ["unixs", put(`--endpoints=unixs://@/localhost:1 ${as("ed25519")}`), "0 OK"],
      [
        "variables",
        put(AT, "ETCDCTL_CACERT=@/ca.crt ETCDCTL_CERT=@/rsa.crt ETCDCTL_KEY=@/pkcs1.key"),
        "0 OK",
      ],
      ["unverified", put(`${AT} ${SHOWN} --insecure-skip-tls-verify`), "0 OK"],
      [
        "unverified, by variables",
        put(
          "--endpoints=127.0.0.1:#2",
          "ETCDCTL_INSECURE_TRANSPORT=false ETCDCTL_INSECURE_SKIP_TLS_VERIFY=true",
        ),
        "0 OK",
      ],
      ["the authorities of the system", put(`${AT} ${SHOWN}`, "SSL_CERT_FILE=@/ca.crt"), "0 OK"],
      [
        "a missing file",
        put(`${AT} ${as("none")}`),
        "128 Error: open @/none.crt: no such file or directory",
      ],
      [
        "an encrypted key",
        put(`${AT} ${as("server")} --key @/encrypted.key`),
        "128 Error: tls: failed to parse private key",
      ],
      ["make-mirror", mirror, "etcd=b quord=b"],
    ],
  },
  {
    name: "ctl refused",
    servers: SERVERS.slice(0, 2),
    isParallel: true,
    cases: [
      ["no authority", put(`${AT} ${SHOWN}`), UNKNOWN],
      ["another authority", put(`${AT} ${SHOWN} --cacert @/new-ca.crt`), UNKNOWN],
      [
        "another address",
        put(`--endpoints=127.0.0.2:#1 ${as("client")}`),
        "1 x509: certificate is valid for 127.0.0.1, not 127.0.0.2",
      ],
      [
        "the host as common name only",
        put(`--endpoints=localhost:#2 ${as("")}`),
        "1 x509: certificate relies on legacy Common Name field, use SANs instead",
      ],
      ["no certificate", ctl(`CTL ${AT} ${as("")} put a b`), "1"],
      ["http", put(`--endpoints=http://127.0.0.1:#1 ${as("client")}`), "1"],
    ],
  },
];
