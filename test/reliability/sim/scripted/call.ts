import { ruleOfRefusal } from "../../../../src/wire/policy/index.ts";
import {
  decodeMessage,
  encodeMessage,
  errorNames,
  fail,
  type Init,
  type Schema,
} from "../../../../src/wire/proto/index.ts";
import { FakeCall } from "../../../../src/server/api/testkit.ts";

/** A row of `RPC`. */
export interface Method<Q, R> {
  readonly path: string;
  readonly request: Schema<Q>;
  readonly response: Schema<R>;
}

/** A call as its client sees it. */
export class Call<Q, R> extends FakeCall {
  readonly #method: Method<Q, R>;

  constructor(method: Method<Q, R>, metadata?: Readonly<Record<string, string>>) {
    super(method.path, metadata);
    this.#method = method;
  }

  /** Sends a request, and then overwrites its bytes, as a transport does. */
  write(request: Init<Q>): void {
    const bytes = encodeMessage(this.#method.request, request);
    if (this.isOpen) this.onMessage(bytes, this);
    bytes.fill(0xff);
  }

  cancel(): void {
    this.end(fail("contextCanceled"));
  }

  /** Makes room for any number of messages in a call that was full. */
  drain(): void {
    this.bytesMax = Infinity;
    this.onDrain(this);
  }

  get answers(): R[] {
    return this.sent.map((bytes) => decodeMessage(this.#method.response, bytes));
  }

  /** "open", "ok", the name of an error, the broken rule of a policy, or else the error's text. */
  get outcome(): string {
    if (this.ended === undefined) return "open";
    const { code, message } = this.ended;
    if (code === 0) return "ok";
    const name = errorNames.find((one) => fail(one).message === message);
    return name ?? ruleOfRefusal(message)?.rule ?? message;
  }
}
