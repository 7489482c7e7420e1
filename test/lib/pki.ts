/** Certificates, keys and revocation lists, made on the spot by the program `openssl`. */
import { execFileSync, spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { EXIT_SKIPPED } from "./binaries.ts";
import { freshDir } from "./processes.ts";

export interface CertificateOptions {
  /** The name of the signing authority. An authority that names itself is a root. */
  readonly by?: string;
  readonly isAuthority?: boolean;
  readonly key?: keyof typeof KEYS;
  /** Without it, the common name is the name of the files. */
  readonly subject?: string;
  /** Subject alternative names in OpenSSL's form, or "" for none. */
  readonly hosts?: string;
  readonly usage?: string;
  /** The certificate is valid from the start of the first year to the start of the second. */
  readonly years?: readonly [number, number];
  /** If given, the certificate expires at this time, and the second of `years` is ignored. */
  readonly until?: Date;
}

const KEYS = {
  ecdsa: "ec -pkeyopt ec_paramgen_curve:P-256",
  p384: "ec -pkeyopt ec_paramgen_curve:P-384",
  rsa: "rsa:2048",
  ed25519: "ed25519",
} as const;

const CONFIG = `[ca]
default_ca = own
[own]
database = index
new_certs_dir = .
rand_serial = yes
crlnumber = crl-number
default_md = default
default_crl_days = 30
unique_subject = no
copy_extensions = copy
policy = any
[any]
commonName = optional
organizationName = optional
[req]
distinguished_name = any
`;

/** A folder with the authority `ca`. A certificate is in `NAME.crt`, its key in `NAME.key`. */
export class Pki {
  readonly folder = freshDir();

  /** Without `openssl` the command prints "skipped" and ends. */
  constructor(key: keyof typeof KEYS = "ecdsa") {
    if (spawnSync("openssl", ["version"]).status !== 0) {
      console.log("skipped: openssl not found");
      process.exit(EXIT_SKIPPED);
    }
    writeFileSync(this.path("config"), CONFIG);
    writeFileSync(this.path("index"), "");
    writeFileSync(this.path("crl-number"), "01\n");
    this.issue("ca", { isAuthority: true, key });
  }

  path(file: string): string {
    return join(this.folder, file);
  }

  read(file: string): Buffer {
    return readFileSync(this.path(file));
  }

  /**
   * Flags of a server that presents the certificate `name`, and demands a client certificate that
   * `ca` has signed.
   */
  serverFlags(name: string): string[] {
    return [
      `--cert-file=${this.path(name)}.crt`,
      `--key-file=${this.path(name)}.key`,
      `--trusted-ca-file=${this.path("ca.crt")}`,
      "--client-cert-auth",
    ];
  }

  /**
   * Flags of etcdctl, etcd's load generator and curl that make them present the certificate `name`.
   */
  clientFlags(name: string): string[] {
    const stem = this.path(name);
    return ["--cacert", this.path("ca.crt"), "--cert", `${stem}.crt`, "--key", `${stem}.key`];
  }

  /** Issues a certificate. By default it is valid for a server and for a client on localhost. */
  issue(name: string, options: CertificateOptions = {}): void {
    const { by = "ca", key = "ecdsa", subject = `/CN=${name}`, years = [2020, 2120] } = options;
    const { hosts = "DNS:localhost,IP:127.0.0.1", usage = "serverAuth,clientAuth" } = options;
    const extensions = options.isAuthority
      ? ["basicConstraints=critical,CA:true", "keyUsage=keyCertSign,cRLSign"]
      : [`extendedKeyUsage=${usage}`, ...(hosts === "" ? [] : [`subjectAltName=${hosts}`])];
    const end =
      options.until?.toISOString().replace(/\D/g, "").slice(0, 14) ?? `${years[1]}0101000000`;
    this.openssl(
      `req -config config -new -nodes -newkey ${KEYS[key]} -keyout ${name}.key -out request`,
      `-subj ${subject}`,
      ...extensions.map((extension) => `-addext ${extension}`),
    );
    this.openssl(
      `ca -config config -batch -notext -in request -out ${name}.crt -keyfile ${by}.key`,
      by === name ? "-selfsign" : `-cert ${by}.crt`,
      `-startdate ${years[0]}0101000000Z -enddate ${end}Z`,
    );
  }

  /** Revokes certificates, and writes all that are revoked so far to `LIST.pem` and `LIST.der`. */
  revoke(names: readonly string[], list: string): void {
    const authority = "ca -config config -keyfile ca.key -cert ca.crt";
    for (const name of names) this.openssl(authority, `-revoke ${name}.crt`);
    this.openssl(authority, `-gencrl -out ${list}.pem`);
    this.openssl(`crl -in ${list}.pem -outform DER -out ${list}.der`);
  }

  /** Runs `openssl` in the folder. Spaces divide the arguments. */
  openssl(...words: readonly string[]): void {
    execFileSync("openssl", words.join(" ").split(" "), { cwd: this.folder, stdio: "pipe" });
  }
}
