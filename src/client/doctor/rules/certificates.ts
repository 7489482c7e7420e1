/** Findings on certificates that expire. */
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
 * peers. They are notes, since without its lifetime a short-lived certificate looks always due.
 */
function otherFiles(member: ExaminedMember, nowMs: number): Finding[] {
  const shownEnds = new Set(member.certificates.map(({ notAfterMs }) => notAfterMs));
  return (member.metrics?.certificateFiles ?? [])
    .filter(({ notAfterMs }) => !shownEnds.has(notAfterMs))
    .flatMap(({ path, notAfterMs }) => {
      const subject = `The certificate in ${path} of ${nameOf(member)}`;
      const [due] = expiry({ notBeforeMs: 0, notAfterMs }, nowMs, { subject, next: NEXT.file });
      return due === undefined ? [] : Object.assign(due, { level: "note" } as const);
    });
}

function expiry(
  { notBeforeMs, notAfterMs }: Pick<CertificateFacts, "notBeforeMs" | "notAfterMs">,
  nowMs: number,
  { subject, next }: { readonly subject: string; readonly next: string },
): Finding[] {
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
