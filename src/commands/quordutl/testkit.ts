import { PassThrough, Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { main } from "./main.ts";

export interface Run {
  readonly status: number;
  readonly out: string;
  readonly err: string;
}

/** Runs the program. */
export async function runUtl(argv: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<Run> {
  const [stdout, stderr] = [new PassThrough(), new PassThrough()];
  const texts = Promise.all([text(stdout), text(stderr)]);
  const status = await main(argv, env, { stdin: Readable.from([]), stdout, stderr });
  for (const stream of [stdout, stderr]) stream.end();
  const [out, err] = await texts;
  return { status, out, err };
}
