/** Findings on certificates that expire, or are not valid yet. */
import type { CertificateFacts, Examination, ExaminedMember } from "../examine.ts";
import { DAY_MS, type Finding, nameOf, namesOf, spanOf, utcMinuteOf } from "./finding.ts";

/**
 * A certificate is reported when less than `ms` of its validity is left. A short-lived one is
 * reported when less than `share` of its lifetime is left.
 */
const DUE = {
  warning: { ms: 30 * DAY_MS, share: 1 / 4 },
  critical: { ms: 7 * DAY_MS, share: 1 / 10 },
};
/**
 * A certificate with a shorter lifetime counts as short-lived. Programs renew such certificates,
 * and the limits in `ms` would report them all the time.
 */
const SHORT_LIFE_MS = 7 * DAY_MS;

const NEXT = {
  member:
    "Put a new certificate and key into the files of `--cert-file` and `--key-file`. Members read them again without a restart.",
  file: "Put a new certificate into that file, unless a program renews it.",
  invalidFile:
    "Put a valid certificate into that file, and its key into the key's file if it is no authority's. The member reads them again without a restart. Do not restart it before, because only its open connections still work.",
  client: "Get a new certificate for `--cert`. Other clients' may be of the same age.",
  authority:
    "Make a new authority, let members and clients trust both, and then replace every certificate that the old one has signed.",
};

export function certificates({ members, ownCertificates, nowMs }: Examination): Finding[] {
  const shown = members.flatMap((member) => {
    const [leaf] = member.certificates;
    return leaf === undefined ? [] : [{ member, leaf }];
  });
  const leaves = [...Map.groupBy(shown, ({ leaf }) => leaf.id).values()].map((group) => {
    const subject = `The certificate of ${namesOf(group.map(({ member }) => member))}`;
    return expiry(group[0]!.leaf, nowMs, { subject, next: NEXT.member });
  });
  const own = ownCertificates.slice(0, 1).map((leaf) => {
    const subject = `This client's certificate (${leaf.name})`;
    return expiry(leaf, nowMs, { subject, next: NEXT.client });
  });
  const chains = [ownCertificates, ...members.map((member) => member.certificates)];
  const signers = new Map(chains.flatMap((chain) => chain.slice(1)).map((one) => [one.id, one]));
  const authorities = [...signers.values()].map((signer) => {
    const subject = `The certificate of the authority ${signer.name}`;
    return expiry(signer, nowMs, { subject, next: NEXT.authority });
  });
  const files = members.map((member) => otherFiles(member, nowMs));
  return [...authorities, ...leaves, ...own, ...files].flat();
}

/**
 * Findings on the files that a member reports but its client port does not show, such as those for
 * peers. While a file is valid they are notes, since its times may be those of several
 * certificates, and so do not tell whether it is short-lived.
 */
function otherFiles(member: ExaminedMember, nowMs: number): Finding[] {
  const isShown = (file: Validity): boolean =>
    member.certificates.some(
      (shown) =>
        shown.notAfterMs === file.notAfterMs && isValid(shown, nowMs) === isValid(file, nowMs),
    );
  return (member.metrics?.certificateFiles ?? [])
    .filter((file) => !isShown(file))
    .flatMap((file) => {
      const subject = `The certificate in ${file.path} of ${nameOf(member)}`;
      if (!isValid(file, nowMs)) return expiry(file, nowMs, { subject, next: NEXT.invalidFile });
      const [due] = expiry(file, nowMs, { subject, next: NEXT.file });
      return due === undefined ? [] : Object.assign(due, { level: "note" } as const);
    });
}

type Validity = Pick<CertificateFacts, "notBeforeMs" | "notAfterMs">;

const isValid = ({ notBeforeMs, notAfterMs }: Validity, nowMs: number): boolean =>
  notBeforeMs <= nowMs && nowMs <= notAfterMs;

function expiry(
  { notBeforeMs, notAfterMs }: Validity,
  nowMs: number,
  { subject, next }: { readonly subject: string; readonly next: string },
): Finding[] {
  if (nowMs < notBeforeMs) {
    return [
      {
        check: "certificate",
        level: "critical",
        title: `${subject} is not valid yet`,
        detail: `Until ${utcMinuteOf(notBeforeMs)}, no new connection that depends on it can be opened.`,
        next: `Check the clocks of this machine, the members and the issuer. If they are right: ${next}`,
      },
    ];
  }
  const [leftMs, lifeMs] = [notAfterMs - nowMs, notAfterMs - notBeforeMs];
  const level = (["critical", "warning"] as const).find((each) => {
    const { ms, share } = DUE[each];
    return leftMs < (lifeMs < SHORT_LIFE_MS ? lifeMs * share : ms);
  });
  if (level === undefined) return [];
  return [
    {
      check: "certificate",
      level,
      title: `${subject} ${leftMs < 0 ? "has expired" : `expires in ${spanOf(leftMs)}`}`,
      detail: `From ${utcMinuteOf(notAfterMs)} on, no new connection that depends on it can be opened.`,
      next,
    },
  ];
}
