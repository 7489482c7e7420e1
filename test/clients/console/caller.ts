/** Calls a console as a program does, which can send fields that a browser would not. */
import assert from "node:assert/strict";
import { once } from "node:events";
import http, { type IncomingHttpHeaders, type IncomingMessage } from "node:http";
import https from "node:https";
import { buffer } from "node:stream/consumers";
import type { SignIn } from "../../../src/apps/console/api/session-types.ts";
import { until } from "../../lib/until.ts";

export interface Answer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly bytes: Buffer;
  readonly text: string;
}

interface Options {
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array;
}

export const codeOf = (link: string): string => new URL(link).hash.replace("#code=", "");

export class Caller {
  token = "";
  readonly origin: string;
  readonly #ca: Buffer | undefined;

  constructor(url: string, ca?: Buffer) {
    this.origin = new URL(url).origin;
    this.#ca = ca;
  }

  /** A caller with the session of a link. */
  static of(link: string): Promise<Caller> {
    return new Caller(link).as({ code: codeOf(link) });
  }

  signIn(form: SignIn, headers = {}): Promise<Answer> {
    return this.ask("POST /api/session", { headers, body: JSON.stringify(form) });
  }

  /** Another caller, with a new session. */
  async as(form: SignIn): Promise<Caller> {
    const { status, text } = await this.signIn(form);
    assert.equal(status, 200, text);
    return Object.assign(new Caller(this.origin, this.#ca), { token: JSON.parse(text).token });
  }

  /** `line` is a method and a path, which is sent as it is. */
  async open(line: string, { headers, body = "" }: Options = {}): Promise<IncomingMessage> {
    const [method, path] = line.split(" ");
    const request = (this.#ca === undefined ? http : https).request(this.origin, {
      method,
      path,
      ca: this.#ca,
      servername: "localhost",
      agent: false,
      headers: { ...(this.token && { authorization: `Bearer ${this.token}` }), ...headers },
    });
    return (await once(request.end(body), "response"))[0];
  }

  async ask(line: string, options?: Options): Promise<Answer> {
    const response = await this.open(line, options);
    const bytes = await buffer(response);
    return { status: response.statusCode!, headers: response.headers, bytes, text: `${bytes}` };
  }

  /**
   * Opens a stream of events, and resolves when it is ready. The result is updated as events
   * arrive.
   */
  async follow(line: string): Promise<{ readonly text: string; readonly isClosed: boolean }> {
    const stream = { text: "", isClosed: false };
    (await this.open(line))
      .on("data", (chunk) => (stream.text += chunk))
      .on("error", () => {})
      .on("close", () => (stream.isClosed = true));
    await until(() => stream.text.includes("event: ready") || stream.isClosed);
    assert.equal(stream.isClosed, false, stream.text);
    return stream;
  }

  async status(line: string, options?: Options): Promise<number> {
    return (await this.ask(line, options)).status;
  }
}
