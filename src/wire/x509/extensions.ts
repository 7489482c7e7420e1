/** The extensions of a certificate that Go knows (RFC 5280 §4.2). */
import { fail, Fields, INTEGER, NESTED, OCTET_STRING, OID, SEQUENCE, TAGGED } from "./der.ts";
import { type NameConstraints, readNameConstraints } from "./name-constraints.ts";
import { countNames, type GeneralNames, NAME_TAG, readAlternativeNames } from "./names.ts";

/** A field is undefined if the certificate says nothing on it. */
export interface Extensions {
  readonly isAuthority?: boolean;
  /** How many authorities may be between this one and a leaf. */
  readonly pathLengthMax?: number;
  /** The bit `keyCertSign` of the key usage, which is the only bit that Go checks. */
  readonly maySignCertificates?: boolean;
  /** Extended key usages, as object identifiers. */
  readonly usages?: readonly string[];
  readonly names?: GeneralNames;
  readonly nameConstraints?: NameConstraints;
  /** Key ids and policies are in hexadecimal. */
  readonly keyId?: string;
  readonly issuerKeyId?: string | undefined;
  readonly policies?: ReadonlySet<string>;
  readonly policyMappings?: readonly { readonly from: string; readonly to: string }[];
  /** These three count the certificates that may follow before the rule applies. */
  readonly requireExplicitPolicy?: number;
  readonly inhibitPolicyMapping?: number;
  readonly inhibitAnyPolicy?: number;
  /**
   * True if an extension is marked critical and is not understood. Such a certificate is never
   * valid.
   */
  readonly hasUnhandledCritical?: boolean;
}

interface Kind {
  /** The name in errors. */
  readonly name: string;
  readonly read: (value: Fields) => Extensions;
  readonly isNeverCritical?: boolean;
}

const KINDS: Readonly<Record<string, Kind>> = {
  "2.5.29.14": {
    name: "subject key identifier",
    read: (value) => ({ keyId: value.take(OCTET_STRING).toString("hex") }),
    isNeverCritical: true,
  },
  "2.5.29.15": { name: "key usage", read: keyUsage },
  "2.5.29.17": {
    name: "subject alternative names",
    read: (value) => ({ names: readAlternativeNames(value.enter()) }),
  },
  "2.5.29.19": { name: "basic constraints", read: basicConstraints },
  "2.5.29.30": {
    name: "NameConstraints extension",
    read: (value) => ({ nameConstraints: readNameConstraints(value) }),
  },
  "2.5.29.31": { name: "CRL distribution points", read: distributionPoints },
  "2.5.29.32": { name: "certificate policies", read: certificatePolicies },
  "2.5.29.33": { name: "policy mappings extension", read: policyMappings },
  "2.5.29.35": {
    name: "authority key identifier",
    read: (value) => ({ issuerKeyId: value.enter().optional(TAGGED)?.toString("hex") }),
    isNeverCritical: true,
  },
  "2.5.29.36": { name: "policy constraints extension", read: policyConstraints },
  "2.5.29.37": { name: "extended key usages", read: extendedKeyUsages },
  "2.5.29.54": {
    name: "inhibit any policy extension",
    read: (value) => ({ inhibitAnyPolicy: skipCount(value, INTEGER) }),
  },
  "1.3.6.1.5.5.7.1.1": { name: "authority info access", read: infoAccess, isNeverCritical: true },
};

/** Reads a list of `SEQUENCE { OID, BOOLEAN critical?, OCTET STRING value }`. */
export function readExtensions(list: Fields): Extensions {
  const all = { hasUnhandledCritical: false };
  const seen = new Set<string>();
  for (const extension of list.each(SEQUENCE, "malformed extension")) {
    const id = extension.oid("malformed extension OID field");
    const isCritical = extension.flag("malformed extension critical field");
    const value = extension.take(OCTET_STRING, "malformed extension value field");
    if (seen.has(id)) fail(`certificate contains duplicate extension with OID "${id}"`);
    seen.add(id);
    const kind = KINDS[id];
    if (isCritical && kind?.isNeverCritical) fail(`${kind.name} incorrectly marked critical`);
    const found = kind?.read(new Fields(value, `invalid ${kind.name}`));
    if (isCritical && !isUnderstood(found)) all.hasUnhandledCritical = true;
    Object.assign(all, found);
  }
  return all;
}

function isUnderstood(found: Extensions | undefined): boolean {
  if (found === undefined || found.nameConstraints?.hasUnknownKinds) return false;
  return found.names === undefined || countNames(found.names) > 0;
}

const KEY_CERT_SIGN = 0x04;

/** Reads the key usage. If none of its nine bits is set, it restricts nothing. */
function keyUsage(value: Fields): Extensions {
  const [first = 0, second = 0] = value.bits().bytes;
  return first === 0 && second < 0x80 ? {} : { maySignCertificates: (first & KEY_CERT_SIGN) !== 0 };
}

function basicConstraints(value: Fields): Extensions {
  const fields = value.enter();
  const isAuthority = fields.flag();
  const pathLengthMax = fields.tag === INTEGER ? fields.integer() : Infinity;
  return pathLengthMax < 0 ? fail("invalid basic constraints") : { isAuthority, pathLengthMax };
}

function extendedKeyUsages(value: Fields): Extensions {
  const list = value.enter();
  const usages: string[] = [];
  while (list.tag !== undefined) usages.push(list.oid());
  return usages.length === 0 ? {} : { usages };
}

function certificatePolicies(value: Fields): Extensions {
  const ids = Array.from(value.enter().each(), (policy) => policy.oidBytes().toString("hex"));
  const policies = new Set(ids);
  return policies.size < ids.length ? fail("invalid certificate policies") : { policies };
}

function policyMappings(value: Fields): Extensions {
  const read = (pair: Fields) => ({
    from: pair.take(OID).toString("hex"),
    to: pair.take(OID).toString("hex"),
  });
  return { policyMappings: Array.from(value.enter().each(), read) };
}

function policyConstraints(value: Fields): Extensions {
  const fields = value.enter();
  const count = (tag: number): number => (fields.tag === tag ? skipCount(fields, tag) : Infinity);
  return { requireExplicitPolicy: count(TAGGED), inhibitPolicyMapping: count(TAGGED + 1) };
}

/** Go takes a negative count for no limit. */
function skipCount(fields: Fields, tag: number): number {
  const count = fields.integer(tag);
  return count < 0 ? Infinity : count;
}

// Nothing is fetched from the URIs in these two extensions, but Go refuses malformed ones.

function distributionPoints(value: Fields): Extensions {
  for (const point of value.enter().each(SEQUENCE, "invalid CRL distribution point")) {
    if (point.tag !== NESTED) continue;
    const names = point.enter(NESTED).enter(NESTED);
    while (names.tag === NAME_TAG.uri) names.take(NAME_TAG.uri);
  }
  return {};
}

function infoAccess(value: Fields): Extensions {
  for (const access of value.enter().each()) {
    access.oid();
    access.optional(NAME_TAG.uri);
  }
  return {};
}
