import { keyToBytes, quoteBytes } from "../../common/base/index.ts";
import type { CallHandler } from "../../wire/grpc/index.ts";

const SECRET = /token|authorization|cookie/;

/**
 * Operators of etcd set `GODEBUG=http2debug=2` to see which headers a client or a proxy sends. With
 * that value, the returned handler writes the path and the metadata of each gRPC call in Go's
 * format, without credentials, and then calls `serve`.
 */
export function withHeaderLog(
  serve: CallHandler,
  goDebug: string | undefined,
  write: (lines: string) => void,
): CallHandler {
  if (!goDebug?.split(",").includes("http2debug=2")) return serve;
  return (call) => {
    const fields = [[":path", call.path] as const, ...call.metadata.entries()];
    write(fields.map(([name, value]) => lineOf(name, value)).join(""));
    serve(call);
  };
}

function lineOf(name: string, value: string): string {
  const shown = SECRET.test(name) ? '"" (sensitive)' : quoteBytes(keyToBytes(value));
  return `http2: decoded hpack field header field "${name}" = ${shown}\n`;
}
