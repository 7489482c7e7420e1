/** A real server with authentication on, and a client that calls it in the name of anybody. */
import assert from "node:assert/strict";
import { api, decodeMessage, encodeMessage, type Schema } from "../../../src/wire/proto/index.ts";
import { ROUTES } from "../../../src/server/grpc-and-json/gateway-routes.ts";
import { METHODS } from "../../../src/server/api/index.ts";
import { Client } from "../../lib/grpc.ts";
import { type Member, startMember } from "../../lib/processes.ts";

export const OK = "ok";
export const DENIED = "permission denied";
export const BAD_TOKEN = "invalid auth token";

export const bytes = (text: string): Uint8Array => Buffer.from(text);
export const passwordOf = (user: string): string => `the password of ${user}`;

/** `method` is the end of a path, such as `Put` or `Watch/Watch`. */
export function pathOf(method: string): string {
  return [...METHODS.keys()].find((path) => new RegExp(`[./]${method}$`).test(path))!;
}

/** Other methods without a route of the gateway take a range, or are sent an empty message. */
function encode(path: string, request: object): Uint8Array {
  if (path.includes("ServerReflection")) return encodeMessage(api.ServerReflectionRequest, request);
  const route = [...ROUTES.values()].find((route) => route.path === path);
  return encodeMessage((route?.request ?? api.RangeRequest) as Schema<object>, request);
}

/** The users are `root`, `guest` without a role, and `owner`, with access to all keys `own…`. */
export class Fixture {
  readonly member: Member;
  readonly client: Client;

  private constructor(member: Member) {
    this.member = member;
    this.client = new Client(member.endpoint);
  }

  static async start(flags: readonly string[] = [], level = "warn"): Promise<Fixture> {
    const options = { flags: ["--bcrypt-cost=4", ...flags], env: { ETCD_LOG_LEVEL: level } };
    const fixture = new Fixture(await startMember("quord", options));
    for (const name of ["root", "guest", "owner"]) {
      await fixture.asRoot("UserAdd", { name, password: passwordOf(name) });
    }
    await fixture.asRoot("RoleAdd", { name: "owner" });
    await fixture.permit("READWRITE", "own", "owo");
    for (const user of ["root", "owner"])
      await fixture.asRoot("UserGrantRole", { user, role: user });
    await fixture.asRoot("AuthEnable", {});
    return fixture;
  }

  /** Gives the owner one more permission. */
  permit(type: keyof typeof api.PERMISSION_TYPE, key: string, end = ""): Promise<void> {
    const perm = { permType: api.PERMISSION_TYPE[type], key: bytes(key), rangeEnd: bytes(end) };
    return this.asRoot("RoleGrantPermission", { name: "owner", perm });
  }

  /** Undefined if the log-in fails. */
  async logIn(name: string, password = passwordOf(name)): Promise<string | undefined> {
    const path = pathOf("Authenticate");
    const { body } = await this.client.unary(path, encode(path, { name, password }));
    return decodeMessage(api.AuthenticateResponse, body).token || undefined;
  }

  async asRoot(method: string, request: object): Promise<void> {
    assert.equal(await this.ask(await this.logIn("root"), method, request), OK);
  }

  /** Resolves to OK at the first message of the answer, or to the text of the refusal. */
  ask(token: string | undefined, method: string, request: object): Promise<string> {
    return this.begin(token, method)(request);
  }

  /** Sends the headers of a call. The returned function sends the request. */
  begin(token: string | undefined, method: string): (request: object) => Promise<string> {
    const path = pathOf(method);
    const { promise, resolve } = Promise.withResolvers<string>();
    const isWatch = path === pathOf("Watch/Watch");
    const receive = (message: Uint8Array): void =>
      resolve((isWatch && decodeMessage(api.WatchResponse, message).cancelReason) || OK);
    const call = this.client.duplex(path, receive, {
      metadata: token === undefined ? {} : { token },
      end: (_, text) => resolve(text),
    });
    return async (request) => {
      call.send(encode(path, request));
      const outcome = await promise;
      call.cancel();
      return outcome.replace(/.*etcdserver: /, "");
    };
  }

  async stop(): Promise<void> {
    this.client.close();
    await this.member.stop();
  }
}
