import { TlsIdentity, tlsFilesProblem } from "../../../wire/tls/index.ts";
import type { Config } from "../../../server/config/index.ts";
import { isSecure } from "../../../server/serve/index.ts";
import { type Finding, note, ok, stop, stopsOf } from "./findings.ts";

type Side = "client" | "peer";

/**
 * Loads the files for clients and for peers as a member's start does, and verifies the member's own
 * certificates.
 */
export function checkCertificates(config: Config): Finding[] {
  return (["client", "peer"] as const).flatMap((side) =>
    checkSide(side, config).map(({ level, text }) => ({ level, text: `${side}s: ${text}` })),
  );
}

/** Whether the member makes its own certificate for this side. */
export function signsItself(side: Side, config: Config): boolean {
  const { certFile, keyFile } = config[`${side}Tls`];
  return config.autoTls[side] && certFile === "" && keyFile === "";
}

function checkSide(side: Side, config: Config): Finding[] {
  if (signsItself(side, config)) return [ok("the member signs its own certificate")];
  const { listenPeerUrls, listenClientUrls, listenClientHttpUrls, listenMetricsUrls } = config;
  const urls =
    side === "peer"
      ? listenPeerUrls
      : [...listenClientUrls, ...listenClientHttpUrls, ...listenMetricsUrls];
  const secureUrl = urls.find(isSecure);
  const identity = new TlsIdentity(config[`${side}Tls`]);
  try {
    identity.checkCiphers();
    // The files for peers are checked even without a TLS port, because the member also uses them to
    // call other members.
    if (secureUrl !== undefined || side === "peer") identity.check();
  } catch (error) {
    return stopsOf(error);
  }
  if (secureUrl === undefined) return [ok("no TLS")];
  if (!identity.hasCertificate) return [stop(`${secureUrl} needs a certificate and its key`)];
  return [verifyOwn(identity)];
}

function verifyOwn({ settings }: TlsIdentity): Finding {
  const { certFile, keyFile, trustedCaFile: caFile, clientCertAuth } = settings;
  const problem = tlsFilesProblem({ certFile, keyFile, caFile }, { usage: "server" });
  if (problem?.includes("expired or is not yet valid"))
    return stop(`renew ${certFile}: ${problem}`);
  // This is a note and not a stop, because callers may trust other authorities than the member
  // does.
  if (problem !== undefined && caFile !== "")
    return note(`callers that trust only ${caFile} refuse ${certFile}: ${problem}`);
  const demand = caFile !== "" || clientCertAuth ? "a" : "no";
  return ok(`${certFile} is usable; callers need ${demand} certificate`);
}
