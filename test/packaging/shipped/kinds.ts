/** The kinds of TLS settings with which each shipped command has to work. */
import { appendFileSync } from "node:fs";
import { Pki } from "../../lib/pki.ts";
import { freshDir } from "../../lib/processes.ts";

/** Values by the names of flags. */
export type Flags = Readonly<Record<string, string>>;

export interface Kind {
  readonly name: string;
  /** For a member's port for clients. The other listeners translate these flags. */
  readonly listener: Flags;
  /** For quordctl. The other clients translate these flags. */
  readonly served: Flags;
  /** A client whose connections must fail. */
  readonly refused: Flags;
  /** The environment of all processes but the refused client. */
  readonly env?: Readonly<Record<string, string>>;
  /** Uses that are skipped: they have no setting of this kind, or another kind has tested it. */
  readonly except?: readonly Use[];
}

export type Use =
  | "peers"
  | "quordctl"
  | "quord/client"
  | "gateway"
  | "proxy as client"
  | "proxy as server"
  | "traces";

const pki = new Pki();
// The grpc-proxy refuses a certificate of its own that has a common name.
const subject = "/O=quord";
pki.issue("server");
pki.issue("client", { subject });
pki.issue("stranger", { hosts: "DNS:stranger.test" });
pki.revoke(["stranger"], "revoked");
pki.issue("middle", { isAuthority: true, key: "ed25519" });
pki.issue("chain", { by: "middle", key: "rsa", subject });
appendFileSync(pki.path("chain.crt"), pki.read("middle.crt"));

const ca = pki.path("ca.crt");
const shows = (name: string): Flags => ({
  "cert-file": pki.path(`${name}.crt`),
  "key-file": pki.path(`${name}.key`),
});
const holds = (name: string): Flags => ({
  cert: pki.path(`${name}.crt`),
  key: pki.path(`${name}.key`),
});
const trusts = { cacert: ca };
const mutual = { ...shows("server"), "trusted-ca-file": ca };
const [client, stranger] = [
  { ...trusts, ...holds("client") },
  { ...trusts, ...holds("stranger") },
];
const CLIENTS: readonly Use[] = ["quord/client", "gateway", "proxy as client", "traces"];

/** The system trusts only an unrelated certificate, unless a kind says otherwise. */
export const SYSTEM_TRUST = { SSL_CERT_FILE: pki.path("stranger.crt"), SSL_CERT_DIR: freshDir() };

export const KINDS: readonly Kind[] = [
  {
    name: "a server's certificate",
    listener: shows("server"),
    served: trusts,
    refused: {},
    except: ["peers"],
  },
  { name: "mutual TLS", listener: mutual, served: client, refused: trusts },
  {
    name: "the system's authorities",
    listener: shows("server"),
    served: {},
    refused: {},
    env: { SSL_CERT_FILE: ca },
    except: ["proxy as server", "traces"],
  },
  {
    name: "a client's certificate without a file of authorities",
    listener: mutual,
    served: holds("client"),
    refused: holds("client"),
    env: { SSL_CERT_FILE: ca },
    except: ["peers", "gateway", "proxy as server"],
  },
  {
    name: "a self-signed certificate",
    listener: { "auto-tls": "true" },
    served: { "insecure-skip-tls-verify": "true" },
    refused: trusts,
    except: ["quord/client", "traces"],
  },
  {
    name: "TLS 1.2 with one suite, RSA and an intermediate authority",
    listener: {
      ...mutual,
      ...shows("chain"),
      "tls-max-version": "TLS1.2",
      "cipher-suites": "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
    },
    served: { ...trusts, ...holds("chain") },
    refused: trusts,
  },
  {
    name: "TLS 1.3 with a revocation list",
    listener: {
      ...mutual,
      "tls-min-version": "TLS1.3",
      "client-crl-file": pki.path("revoked.pem"),
    },
    served: client,
    refused: stranger,
    except: CLIENTS,
  },
  {
    name: "an allowed name",
    listener: { ...mutual, "client-cert-allowed-hostname": "localhost" },
    served: client,
    refused: stranger,
    except: [...CLIENTS, "proxy as server"],
  },
];
