/**
 * `tsc -p tools/oldest-node` compiles the product against the types of Node.js 20.16, and this file
 * has the exceptions. A newer function either gets a stand-in in this folder, or is declared
 * optional here, so that each caller must handle its absence.
 */
/// <reference lib="es2024.promise" />
/// <reference lib="es2024.collection" />

// These have stand-ins, like the two libraries above.
interface ArrayConstructor {
  fromAsync<T>(items: AsyncIterable<T>): Promise<T[]>;
}
declare module "url" {
  namespace URL {
    function parse(text: string, base?: string | URL): URL | null;
  }
}

// These may be absent.
declare namespace NodeJS {
  interface Process {
    execve?(file: string, args: readonly string[], env: ProcessEnv): never;
    threadCpuUsage?(): CpuUsage;
  }
}
declare module "worker_threads" {
  interface Worker {
    cpuUsage?(): Promise<NodeJS.CpuUsage>;
  }
}
declare module "tls" {
  const getCACertificates: ((kind?: "system") => string[]) | undefined;
}

// Commands call `needZstandard` before they reach these.
declare module "zlib" {
  type ZstdOptions = BrotliOptions;
  function createZstdCompress(options: ZstdOptions): BrotliCompress;
  function createZstdDecompress(options: ZstdOptions): BrotliDecompress;
  namespace constants {
    const ZSTD_c_compressionLevel: number;
    const ZSTD_d_windowLogMax: number;
  }
}

// An older Node.js ignores these options and arguments.
declare module "net" {
  interface ListenOptions {
    reusePort?: boolean;
  }
  interface Socket {
    setKeepAlive(isOn: boolean, idleMs: number, intervalMs: number, probes: number): this;
  }
}
declare module "tls" {
  interface SecureContextOptions {
    allowPartialTrustChain?: boolean;
  }
}
declare module "http" {
  interface AgentOptions {
    proxyEnv?: NodeJS.ProcessEnv;
  }
}

// Node.js 20.16 has these, but its types lack them.
declare module "tls" {
  interface TLSSocket {
    servername: string | false | null;
  }
}
declare module "http" {
  interface Agent {
    keepSocketAlive(socket: import("net").Socket): void;
    createConnection(
      options: ClientRequestArgs,
      done?: (error: Error | null, socket: import("net").Socket) => void,
    ): unknown;
  }
}
