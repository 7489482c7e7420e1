import { existsSync, rmdirSync, lstatSync, unlinkSync } from "node:fs";
import { isIP, type ListenOptions, type Server } from "node:net";
import { dirname } from "node:path";
import { errnoWord, systemErrorText } from "../../common/base/index.ts";
import { system } from "../../common/system/index.ts";
import { type Address, joinHostPort, plainAddress, PORT_MAX } from "./addresses.ts";
import { ipv4First, type LookUp, systemLookUp } from "./names/look-up.ts";

/** Connections that may wait to be accepted. The system lowers this to `somaxconn`, which Go uses. */
const BACKLOG = 65_535;

/** All addresses of the machine. "::" also accepts IPv4. */
const EVERYWHERE = ["::", "0.0.0.0"];
const WILDCARDS = new Set(["", ...EVERYWHERE]);

/** The errors of a machine that does not have the address, or does not support its family. */
const ABSENT = new Set(["EADDRNOTAVAIL", "EAFNOSUPPORT"]);

interface BindOptions {
  readonly lookUp?: LookUp | undefined;
  readonly reusePort?: boolean | undefined;
}

/**
 * Resolves when `server` listens. If a name has several addresses, the first that this machine has
 * is used, and IPv4 is tried first, as by Go's `net.Listen`. A socket file of an earlier run is
 * replaced. Rejects with Go's text and Node's code.
 */
export async function listenOn(
  server: Server,
  address: Address,
  { lookUp = systemLookUp, reusePort = false }: BindOptions = {},
): Promise<void> {
  if (address.kind === "unix") {
    if (system.socketPathBytesMax === 0)
      throw new Error(`listen unix ${address.path}: Node.js has no unix sockets on Windows`);
    removeSocketFile(address.path);
    return attempt(server, { path: address.path }, `unix ${address.path}`);
  }
  const { host, port } = address;
  if (port > PORT_MAX) throw new Error(`listen tcp: address ${port}: invalid port`);
  const isEverywhere = WILDCARDS.has(plainAddress(host));
  const hosts = isEverywhere ? EVERYWHERE : await addressesOf(host, lookUp);
  let problem: unknown;
  for (const one of hosts) {
    const place = `tcp ${joinHostPort(isEverywhere ? host : one, port)}`;
    try {
      return await attempt(server, { host: one, port, reusePort }, place);
    } catch (error) {
      problem ??= error;
      if (!ABSENT.has((error as NodeJS.ErrnoException).code ?? "")) throw error;
    }
  }
  throw problem;
}

/** The addresses of a host, IPv4 first. */
async function addressesOf(host: string, lookUp: LookUp): Promise<string[]> {
  if (isIP(host) !== 0) return [plainAddress(host)];
  try {
    return ipv4First(await lookUp(host)).map(({ address }) => address);
  } catch (error) {
    throw new Error(`listen tcp: lookup ${host}: no such host`, { cause: error });
  }
}

function attempt(server: Server, where: ListenOptions, place: string): Promise<void> {
  return new Promise((resolve, reject) => {
    const fail = (error: NodeJS.ErrnoException): void => {
      const code = codeOf(error, where);
      const call = code === "EAFNOSUPPORT" ? "socket" : "bind";
      const why = errnoWord(code) === undefined ? error.message : `${call}: ${errnoWord(code)}`;
      const hint = isTooLong(where) ? TOO_LONG : "";
      reject(Object.assign(new Error(`listen ${place}: ${why}${hint}`), { code }));
    };
    server.once("error", fail);
    server.listen({ ...where, backlog: BACKLOG }, () => {
      server.removeListener("error", fail);
      resolve();
    });
  });
}

const TOO_LONG = ` (the path of a socket has at most ${system.socketPathBytesMax} bytes)`;

const isTooLong = ({ path = "" }: ListenOptions): boolean =>
  Buffer.byteLength(path) > system.socketPathBytesMax;

/**
 * The error's code, but ENOENT for a unix socket in a missing folder, where Node reports EACCES.
 */
function codeOf({ code }: NodeJS.ErrnoException, { path }: ListenOptions): string | undefined {
  return path !== undefined && !existsSync(dirname(path)) ? "ENOENT" : code;
}

/**
 * Removes whatever file, or empty folder, is at the socket's path, as Go's `os.Remove` does. A
 * missing file is no error.
 */
function removeSocketFile(path: string): void {
  const isFolder = lstatSync(path, { throwIfNoEntry: false })?.isDirectory();
  try {
    if (isFolder === true) rmdirSync(path);
    else unlinkSync(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return;
    throw new Error(systemErrorText(error as NodeJS.ErrnoException), { cause: error });
  }
}
