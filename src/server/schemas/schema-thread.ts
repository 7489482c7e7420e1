/** The thread that checks values for `validator.ts`. It answers each job with one message. */
import { parentPort, workerData } from "node:worker_threads";
import { parseExactJson } from "../../common/base/index.ts";
import { threadCpuMs } from "../../common/timers/index.ts";
import type { SchemaAnswer, SchemaJob } from "../api/index.ts";
import { problemOfFile } from "./files.ts";
import { compile, type KeySchema } from "./key-schema.ts";
import { STEP } from "./protocol.ts";

/** After this time a job is answered as far as it has come, so that other policies get their turn. */
const TURN_MS = 10;
/** A job whose checks need more CPU time than this is reported as slow. */
const SLOW_MS = 100;
/**
 * Compiled schemas are kept up to this many characters of JSON, each of which may take 200 bytes of
 * the heap. The least recently used go first.
 */
const KEPT_LENGTH_MAX = 512 * 1024;
/** Each schema counts this much longer than it is, for its instance of ajv. */
const OVERHEAD_LENGTH = 1024;

const step: Int32Array = workerData;
const kept = new Map<string, KeySchema | string[]>();
let keptLength = 0;

function answer(job: SchemaJob): SchemaAnswer {
  Atomics.store(step, 0, STEP.compiling);
  const schema = compiled(job.schema);
  if (Array.isArray(schema)) return { kind: "broken", problems: schema };
  if (job.entries.length === 0)
    return {
      kind: "checked",
      problems: [],
      skipped: schema.skipped(),
      warnings: schema.warnings(),
    };
  const problems: string[] = [];
  const end = performance.now() + TURN_MS;
  const before = threadCpuMs();
  for (const { name, value, format } of job.entries) {
    Atomics.store(step, 0, problems.length);
    const problem = format
      ? problemOfFile(schema, name, value, format)
      : schema.problemOf(name, value);
    problems.push(problem ?? "");
    if (performance.now() > end) break;
  }
  const slow = threadCpuMs() - before > SLOW_MS && ({ wasSlow: true } as const);
  return { kind: "checked", problems, skipped: [], ...slow };
}

/** A part compiles faster than the whole schema, which had a limit, and no value is to blame. */
function withoutLimit<T>(work: () => T): T {
  const before = Atomics.exchange(step, 0, STEP.waiting);
  try {
    return work();
  } finally {
    Atomics.store(step, 0, before);
  }
}

function compiled(json: string): KeySchema | string[] {
  const schema = kept.get(json) ?? compile(parseExactJson(json), withoutLimit);
  if (!kept.delete(json)) keptLength += json.length + OVERHEAD_LENGTH;
  kept.set(json, schema);
  for (const oldest of kept.keys()) {
    if (keptLength <= KEPT_LENGTH_MAX) break;
    kept.delete(oldest);
    keptLength -= oldest.length + OVERHEAD_LENGTH;
  }
  return schema;
}

parentPort!.on("message", (job: SchemaJob) => parentPort!.postMessage(answer(job), []));
