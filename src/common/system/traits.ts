/** What an operating system can do, as far as Node.js makes it available. */
export interface Traits {
  /** Node's name of the system, for logs and `--version`. */
  readonly name: string;
  /** Whether a write with O_DSYNC is durable. On macOS it stays in the cache of the disk. */
  readonly hasSyncedWrites: boolean;
  /** Whether a file or a directory can be synced without the right to write to it. */
  readonly syncsReadOnly: boolean;
  /**
   * Whether a rename can replace an open file, and move a folder with open files. A file that Node
   * has opened can itself be renamed and removed on all systems.
   */
  readonly replacesOpenFiles: boolean;
  readonly hasFlock: boolean;
  /** Whether the modes and owners of files mean anything. On Windows, Node makes them up. */
  readonly hasFileModes: boolean;
  /** Whether there are process groups, and signals other than those that kill a process at once. */
  readonly hasJobControl: boolean;
  /** Whether a script starts like any program. On Windows, npm's commands are batch files. */
  readonly executesScripts: boolean;
  /**
   * Whether the descriptor of a terminal takes UTF-8, and that of a pipe has a non-blocking mode. A
   * console of Windows shows bytes in its code page, unless Node's stream translates them.
   */
  readonly hasPosixStreams: boolean;
  /** Whether files in /etc decide how names resolve and which authorities are trusted. */
  readonly isConfiguredInEtc: boolean;
  /** Whether variables are those of Windows: names have no case, and `COMSPEC` names the shell. */
  readonly hasWindowsVariables: boolean;
  readonly hasProc: boolean;
  /** Whether the executables of a release begin with tools/release/prelude.c. */
  readonly hasPrelude: boolean;
  /** The longest path of a unix socket (`sun_path`); 0 if there are no such sockets. */
  readonly socketPathBytesMax: number;
}

/** The traits of a system. Others than Linux and Windows are treated like macOS. */
export function traitsOf(name: NodeJS.Platform): Traits {
  const [isLinux, isPosix] = [name === "linux", name !== "win32"];
  return {
    name,
    hasSyncedWrites: isLinux,
    syncsReadOnly: isPosix,
    replacesOpenFiles: isPosix,
    hasFlock: isPosix,
    hasFileModes: isPosix,
    hasJobControl: isPosix,
    executesScripts: isPosix,
    hasPosixStreams: isPosix,
    isConfiguredInEtc: isLinux,
    hasWindowsVariables: !isPosix,
    hasProc: isLinux,
    hasPrelude: isLinux,
    socketPathBytesMax: isLinux ? 107 : isPosix ? 103 : 0,
  };
}

/** The system that this process runs on. */
export const system: Traits = traitsOf(process.platform);
