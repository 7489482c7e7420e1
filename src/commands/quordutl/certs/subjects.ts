/** Reads the members and clients that the command line names. All errors are `UsageError`. */
import { domainToASCII } from "node:url";
import { quoteText } from "../../../common/base/index.ts";
import { UsageError } from "../../../common/command-line/index.ts";
import { PAIR_NAMES, pairNameOf } from "../../../wire/tls/index.ts";
import { ipBytes, ipText, type Subject } from "../../../wire/x509/index.ts";

/** `isNameImplied` is set for a member whose name comes from its first host. */
export type Wanted = Subject & { readonly isNameImplied?: boolean };

/** Every member is valid for these, so that a tool on its machine needs no `--endpoints`. */
export const LOOPBACK: readonly string[] = ["localhost", "127.0.0.1", "::1"];

/** A name is also a file name. 64 characters are the most for a common name (RFC 5280 §A.1). */
const NAME = /^\w[\w.:@-]{0,63}$/;
const LABEL = /^\w[\w-]{0,62}$/;
const HOST_LENGTH_MAX = 253;

/**
 * `members` have the form `[NAME=]HOST[,HOST...]`. The administrator is added if there are members,
 * so that the command which made a cluster's certificates also renews all of them.
 */
export function readSubjects(given: {
  readonly members: readonly string[];
  readonly clients: readonly string[];
}): Wanted[] {
  const users = given.members.length > 0 ? [PAIR_NAMES.administrator] : [];
  const clients = [...new Set([...users, ...given.clients])];
  const all = [...given.members.map(readMember), ...clients.map(readClient)];
  if (all.length === 0) throw new UsageError("name the hosts of the members, or a --client");
  // Names are compared in lower case, as the file systems of macOS and Windows compare them.
  const names = all.map(({ name }) => name.toLowerCase());
  const twice = names.find((name, i) => names.indexOf(name) !== i);
  if (twice === undefined) return all;
  throw new UsageError(`two certificates would be ${twice}.crt; name each member, as NAME=HOST`);
}

function readMember(text: string): Wanted {
  const equals = text.indexOf("=");
  const hosts = text
    .slice(equals + 1)
    .split(",")
    .map(readHost);
  const name = equals < 0 ? pairNameOf(hosts[0]!) : text.slice(0, equals);
  checkName(name, "member", PAIR_NAMES.administrator);
  return { kind: "member", name, hosts: [...hosts, ...LOOPBACK], isNameImplied: equals < 0 };
}

function readClient(name: string): Wanted {
  checkName(name, "client", PAIR_NAMES.shared);
  return { kind: "client", name };
}

function checkName(name: string, kind: Subject["kind"], reserved: string): void {
  const refusal = `a ${kind} cannot have the name ${quoteText(name)}`;
  if (!NAME.test(name)) {
    throw new UsageError(`${refusal}: use up to 64 letters, digits and _, and within it . : @ -`);
  }
  if ([PAIR_NAMES.authority, reserved].includes(name.toLowerCase())) {
    const advice = kind === "member" ? "; give it another one, as NAME=HOST" : "";
    throw new UsageError(`${refusal}: ${name.toLowerCase()}.crt has a fixed meaning${advice}`);
  }
}

/** A host as certificates hold it. Scheme and port are dropped, so a peer URL will do. */
function readHost(text: string): string {
  const place = text
    .trim()
    .replace(/^https?:\/\//i, "")
    .replace(/\/$/, "");
  const bare = ipBytes(place) ? place : place.replace(/:\d+$/, "").replace(/^\[(.*)\]$/, "$1");
  const address = ipBytes(bare);
  if (address !== undefined) return ipText(address);
  // `domainToASCII` reads the start of a URL, and would drop the rest without an error.
  const isInternational = /[^ -~]/.test(bare) && !/[/\\?#%\s]/.test(bare);
  const name = (isInternational ? domainToASCII(bare) : bare).toLowerCase().replace(/\.$/, "");
  const labels = name.replace(/^\*\./, "").split(".");
  // A name that ends in a number is a mistyped IP address.
  const isName = labels.every((label) => LABEL.test(label)) && /\D/.test(labels.at(-1)!);
  if (isName && name.length <= HOST_LENGTH_MAX) return name;
  throw new UsageError(`${quoteText(text)} is neither a host name nor an IP address`);
}
