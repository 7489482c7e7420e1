/** A `Deployment` inside this process, with the JSON lines and the status of `quordctl deploy`. */
import { type Client, kv, StatusError } from "../../../src/client/core/index.ts";
import {
  Deployment,
  type Outcome,
  Refused,
  type Request,
  StageEnded,
} from "../../../src/client/deploys/index.ts";
import { bytesToText, textToBytes } from "../../../src/common/base/index.ts";
import { sleep } from "../../../src/common/timers/index.ts";
import { api, encodeMessage, type Init } from "../../../src/wire/proto/index.ts";
import { Gate } from "./gate.ts";
import { filesOf, FOLDER, KEY } from "./machine.ts";
import {
  type Command,
  type Line,
  type OnStep,
  type Order,
  PACE,
  PART_STEPS,
  PARTS,
  type Scope,
} from "./world.ts";

export interface Surroundings {
  readonly parent: Client;
  /** Each write goes through this. */
  readonly write: <T>(send: () => Promise<T>) => Promise<T>;
  readonly onLine: (line: Line) => void;
  readonly onStep: OnStep;
}

export class LocalCommand implements Command {
  readonly status: Promise<number | undefined>;
  readonly #around: Surroundings;
  readonly #gate: Gate;
  readonly #client: Client;
  readonly #deployment: Deployment;
  #lastWrite: Init<api.TxnRequest> = {};
  #isStepFailing = false;

  constructor(order: Order & Scope, around: Surroundings) {
    this.#around = around;
    this.#gate = new Gate(around.onStep);
    const limit = order.hasParts ? { sendBytesMax: PARTS.requestBytesMax } : {};
    this.#client = this.#guarded(around.parent.fork(limit));
    this.#deployment = new Deployment(this.#client, {
      name: order.isFolder ? FOLDER : KEY,
      timeoutMs: 5000,
      onEvent: (event) => this.#print({ ...event, event: event.kind }),
    });
    this.status = this.#run(order)
      .then((outcome) => this.#end(outcome))
      .catch((error: unknown) => this.#fail(error))
      .then((status) => (this.#gate.isDead ? undefined : status))
      .finally(() => this.kill());
  }

  kill(): void {
    this.#gate.kill();
    this.#deployment.close();
    this.#client.close();
  }

  async failStep(applyAfterMs?: number): Promise<void> {
    this.#isStepFailing = true;
    if (applyAfterMs === undefined) return;
    const [{ parent, write }, request] = [this.#around, this.#lastWrite];
    await sleep(applyAfterMs);
    await write(() => parent.call(kv.txn, request)).catch(() => {});
  }

  #guarded(client: Client): Client {
    const call = client.call.bind(client);
    const passWrite = async (step: string, ofPart: string | undefined): Promise<void> => {
      await this.#gate.pass(step);
      await this.#gate.pass(ofPart);
      if (!this.#isStepFailing) return;
      this.#isStepFailing = false;
      throw client.lateError();
    };
    client.call = async (method, request, context) => {
      const send = () => call(method, request, context);
      if (!isWrite(request as Init<api.TxnRequest>)) {
        await this.#gate.pass("command: before a call");
        return send().finally(() => this.#gate.pass("command: after a call"));
      }
      this.#lastWrite = request as Init<api.TxnRequest>;
      const [before, after] = isPart(this.#lastWrite) ? PART_STEPS : [];
      await passWrite("command: before a write", before);
      return this.#around.write(send).finally(() => passWrite("command: after a write", after));
    };
    return client;
  }

  async #run(order: Order & Scope): Promise<Outcome> {
    if (order.kind === "abort") return this.#deployment.abort(undefined, undefined, order);
    const plan = await this.#deployment.plan(requestOf(order));
    const { note, skipped } = plan.stage;
    const { named: staged, batches, written } = plan;
    const isHalfWritten = written !== undefined;
    this.#print({ event: "plan", note, skipped, staged, batches, isHalfWritten });
    return this.#deployment.run(plan);
  }

  #end(outcome: Outcome): number {
    const [result, isSuccess] = resultOf(outcome);
    this.#print({ ...outcome, event: "result", result });
    return isSuccess ? 0 : 1;
  }

  #fail(error: unknown): number {
    if (![Refused, StageEnded, StatusError].some((kind) => error instanceof kind)) throw error;
    this.#print({ event: "error", reason: (error as Error).message });
    return 1;
  }

  #print(line: Line): void {
    if (!this.#gate.isDead) this.#around.onLine(line);
  }
}

/**
 * All writes of a deployment are conditional, and no read is. A question has a condition that never
 * holds, and a request above the limit is not sent.
 */
function isWrite(request: Init<api.TxnRequest>): boolean {
  if (request.compare?.every(({ modRevision }) => modRevision !== -1) !== true) return false;
  return encodeMessage(api.TxnRequest, request).length <= PARTS.requestBytesMax;
}

function isPart({ success = [] }: Init<api.TxnRequest>): boolean {
  const key = success.at(-1)?.requestPut?.key;
  return key !== undefined && bytesToText(key).endsWith("/.quord-part-1/");
}

function requestOf(order: Order & Scope): Request {
  if (order.kind !== "deploy") return {};
  const { file, batch, skip, machines } = order;
  const files = new Map(
    filesOf(file, order).map(([name, text]) => [FOLDER + name, textToBytes(text!)]),
  );
  const inParts = order.hasParts;
  return { files, prunes: true, inParts, note: file, skip, machines, pace: { ...PACE, batch } };
}

function resultOf(outcome: Outcome): [result: string, isSuccess: boolean] {
  if (outcome.kind === "staged") return ["staged", true];
  if (outcome.kind === "committed")
    return outcome.rollout.isComplete ? ["deployed", true] : ["incomplete", false];
  if (outcome.kind === "halted" || outcome.kind === "abandoned") return [outcome.kind, false];
  if (outcome.failures.length > 0 || outcome.overtaken) return ["undone", false];
  return ["aborted", outcome.notBack.length === 0];
}
