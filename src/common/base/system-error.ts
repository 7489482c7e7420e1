/** Node's error of a failed system call. */
export interface SystemError {
  readonly message: string;
  readonly code?: string | undefined;
  readonly syscall?: string | undefined;
  readonly address?: string | undefined;
  readonly port?: number | undefined;
  readonly hostname?: string | undefined;
  /** The file; for a rename, also its new name. */
  readonly path?: string | undefined;
  readonly dest?: string | undefined;
  /** The errors of the single attempts, if Node has tried several addresses of a host. */
  readonly errors?: readonly SystemError[] | undefined;
}

const TEXTS: Readonly<Record<string, string>> = {
  EACCES: "permission denied",
  EADDRINUSE: "address already in use",
  EADDRNOTAVAIL: "cannot assign requested address",
  EAFNOSUPPORT: "address family not supported by protocol",
  EAGAIN: "resource temporarily unavailable",
  EBADF: "bad file descriptor",
  EBUSY: "device or resource busy",
  ECONNABORTED: "software caused connection abort",
  ECONNREFUSED: "connection refused",
  ECONNRESET: "connection reset by peer",
  EDQUOT: "disk quota exceeded",
  EEXIST: "file exists",
  EFBIG: "file too large",
  EHOSTDOWN: "host is down",
  EHOSTUNREACH: "no route to host",
  EINVAL: "invalid argument",
  EIO: "input/output error",
  EISDIR: "is a directory",
  ELOOP: "too many levels of symbolic links",
  EMFILE: "too many open files",
  EMLINK: "too many links",
  ENAMETOOLONG: "file name too long",
  ENETDOWN: "network is down",
  ENETUNREACH: "network is unreachable",
  ENFILE: "too many open files in system",
  ENOBUFS: "no buffer space available",
  ENODEV: "no such device",
  ENOENT: "no such file or directory",
  ENOMEM: "cannot allocate memory",
  ENOSPC: "no space left on device",
  ENOSYS: "function not implemented",
  ENOTDIR: "not a directory",
  ENOTEMPTY: "directory not empty",
  ENOTSUP: "operation not supported",
  ENXIO: "no such device or address",
  EPERM: "operation not permitted",
  EPIPE: "broken pipe",
  EROFS: "read-only file system",
  ESPIPE: "illegal seek",
  ESTALE: "stale NFS file handle",
  ETIMEDOUT: "connection timed out",
  ETXTBSY: "text file busy",
  EXDEV: "invalid cross-device link",
};

/** Go's text for an error code such as `ENOENT`; undefined for a code that `TEXTS` lacks. */
export function errnoWord(code: string | undefined): string | undefined {
  return TEXTS[code ?? ""];
}

/** Go's text for the error's code, or the error's own message if `TEXTS` lacks that code. */
export function errnoText({ message, code }: Pick<SystemError, "message" | "code">): string {
  return errnoWord(code) ?? message;
}

/**
 * The text that Go gives a file or connection error: `open /data: permission denied`. For an error
 * that does not come from a system call, its message.
 */
export function systemErrorText(error: SystemError): string {
  const { syscall, path, dest } = error;
  if (syscall === undefined || path === undefined) return networkErrorText(error);
  const files = dest === undefined ? path : `${path} ${dest}`;
  return `${GO_CALLS[syscall] ?? syscall} ${files}: ${errnoText(error)}`;
}

const GO_CALLS: Readonly<Record<string, string>> = {
  scandir: "open",
  unlink: "remove",
  rmdir: "remove",
  uv_cwd: "getwd",
};

/** The text that Go's `net` gives a connection error. */
export function networkErrorText(error: SystemError): string {
  const first = error.errors?.[0];
  if (first !== undefined) return networkErrorText(first);
  const { message, code, syscall, address, port, hostname } = error;
  if (message === "socket hang up") return "EOF";
  if (syscall === "getaddrinfo" && hostname !== undefined) {
    return `dial tcp: lookup ${hostname}: ${code === "ENOTFOUND" ? "no such host" : SERVER}`;
  }
  if (syscall === undefined || errnoWord(code) === undefined) return message;
  const dialled = syscall === "connect" && address !== undefined;
  const where = dialled ? `dial ${goAddress(address, port)}: ` : "";
  return `${where}${GO_CALLS[syscall] ?? syscall}: ${errnoText(error)}`;
}

/** Go gives this text when a lookup fails for another reason than an unknown name. */
const SERVER = "server misbehaving";

/** The network and the address as Go's errors name them: `tcp host:port` or `unix path`. */
function goAddress(address: string, port: number | undefined): string {
  if (port === undefined) return `unix ${address}`;
  return `tcp ${address.includes(":") ? `[${address}]` : address}:${port}`;
}
