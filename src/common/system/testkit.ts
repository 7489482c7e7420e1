/** Lets a test on Linux meet the rules of Windows, including those that Wine does not enforce. */
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import net from "node:net";
import path from "node:path";
import type { TestContext } from "node:test";
import { callbackify, promisify } from "node:util";
import { system, traitsOf } from "./traits.ts";

/** Until the test ends, `system` is Windows, and so are the rules for renames, syncs and pipes. */
export function actAsWindows(t: TestContext): void {
  Object.assign(system, traitsOf("win32"));
  t.after(() => Object.assign(system, traitsOf(process.platform)));
  refuseRenames(t);
  refuseSyncs(t);
  imitatePipes(t);
  showMocksToImports(t);
}

/** Until the test ends, the functions of node:path that touch no file are those of Windows. */
export function useWindowsPaths(t: TestContext): void {
  for (const name of ["isAbsolute", "relative", "resolve", "dirname"] as const)
    t.mock.method(path, name, path.win32[name]);
  t.mock.property(path, "sep", path.win32.sep);
  showMocksToImports(t);
}

export function showMocksToImports(t: TestContext): void {
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.reset();
    syncBuiltinESMExports();
  });
}

function deny(syscall: string): never {
  throw Object.assign(new Error(`EPERM: ${syscall}`), { code: "EPERM", syscall });
}

function refuseRenames(t: TestContext): void {
  const rename = async (from: string, to: string): Promise<void> => {
    const links = fs.readdirSync("/proc/self/fd").map((fd) => `/proc/self/fd/${fd}`);
    const open = links.filter(fs.existsSync).map((link) => fs.readlinkSync(link));
    if (open.some((file) => file === to || file.startsWith(`${from}/`))) deny("rename");
    fs.renameSync(from, to);
  };
  t.mock.method(fs.promises, "rename", rename);
  t.mock.method(fs, "rename", callbackify(rename));
}

/** A directory opens for writing, and only what is open for writing can be synced. */
function refuseSyncs(t: TestContext): void {
  const [openFd, openHandle] = [promisify(fs.open), fs.promises.open];
  const flagsOf = new Map<number, fs.OpenMode>();
  const onLinux = (file: string, flags: fs.OpenMode): fs.OpenMode =>
    fs.statSync(file, { throwIfNoEntry: false })?.isDirectory() ? "r" : flags;
  const sync = async (fd: number): Promise<void> => {
    if (["r", fs.constants.O_RDONLY].includes(flagsOf.get(fd)!)) deny("fsync");
  };
  const open = async (file: string, flags: fs.OpenMode, mode: number): Promise<number> => {
    const fd = await openFd(file, onLinux(file, flags), mode);
    flagsOf.set(fd, flags);
    return fd;
  };
  t.mock.method(fs, "open", callbackify(open));
  t.mock.method(fs, "fdatasync", callbackify(sync));
  t.mock.method(fs.promises, "open", async (file: string, flags = "r", mode?: number) => {
    const handle = await openHandle(file, onLinux(file, flags), mode);
    flagsOf.set(handle.fd, flags);
    return Object.assign(handle, { sync: () => sync(handle.fd) });
  });
}

/** An abstract socket behaves like a named pipe: it has one owner, and leaves no file. */
function imitatePipes(t: TestContext): void {
  type Place = { readonly path?: string };
  const onLinux = (place: Place): Place =>
    place.path?.startsWith("\\\\.\\pipe\\") ? { path: `\0${place.path}` } : place;
  for (const [owner, name] of [
    [net, "connect"],
    [net.Server.prototype, "listen"],
  ] as const) {
    const methods = owner as unknown as Record<string, (...args: unknown[]) => unknown>;
    const real = methods[name]!;
    t.mock.method(methods, name, function (this: unknown, place: Place, ...rest: unknown[]) {
      return real.call(this, onLinux(place), ...rest);
    });
  }
}
