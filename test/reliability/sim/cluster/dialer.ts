import { api, encodeMessage } from "../../../../src/wire/proto/index.ts";
import type { Claims } from "../claims/claims.ts";
import { type CallEvents, ClientCall, type Host, type Status } from "./call.ts";
import type { Clock } from "./clock.ts";
import type { Network } from "./network.ts";

/** What clients need of the simulated cluster: its clock, its network and its machines. */
export interface World {
  readonly clock: Clock;
  readonly network: Network;
  readonly claims: Claims;
  /** Machines that belong to the cluster; `host` is undefined while no member serves there. */
  readonly machines: readonly { readonly name: string; readonly host: Host | undefined }[];
  readonly say: (who: string, what: string) => void;
}

export type Reply = Status & { readonly body?: Uint8Array };

const REFUSED: Status = { code: 14, message: "connection refused" };
const LATE: Reply = { code: 4, message: "context deadline exceeded" };

/** Opens calls of one client to any member. */
export class Dialer {
  readonly name: string;
  readonly world: World;
  readonly #token: string | undefined;

  constructor(name: string, world: World, token?: string) {
    this.#token = token;
    this.name = name;
    this.world = world;
  }

  /**
   * Begins a call to the member on a machine. Returns undefined if there is none; `events.end`
   * reports the refusal later.
   */
  open(machine: string, path: string, events: CallEvents): ClientCall | undefined {
    const { clock, network, claims, machines } = this.world;
    const host = machines.find(({ name }) => name === machine)?.host;
    if (host === undefined) {
      const wait = network.isOpen(this.name, machine) ? network.delay() : REFUSED_MS;
      clock.after(wait, () => events.end(REFUSED));
      return undefined;
    }
    const token = this.#token;
    return new ClientCall({ clock, network, claims, client: this.name, token, host, path, events });
  }

  /**
   * Makes a unary call. After a timeout or a broken connection, the request may have been carried
   * out or not.
   */
  ask(machine: string, path: string, bytes: Uint8Array, timeoutMs: number): Promise<Reply> {
    return new Promise((resolve) => {
      let body: Uint8Array | undefined;
      let isOver = false;
      const over = (reply: Reply) => {
        if (isOver) return;
        isOver = true;
        resolve(reply);
      };
      const call = this.open(machine, path, {
        message: (bytes) => {
          body = bytes;
        },
        end: (status) => over(body === undefined ? status : { ...status, body }),
      });
      call?.write(bytes);
      call?.halfClose();
      this.world.clock.after(timeoutMs, () => {
        over(LATE);
        call?.cancel();
      });
    });
  }

  /** Renews leases once, on a stream of their own. Resolves to the answer for the last one. */
  renew(machine: string, ids: readonly bigint[], timeoutMs: number): Promise<Reply> {
    return new Promise((resolve) => {
      let answers = 0;
      let isOver = false;
      const over = (reply: Reply) => {
        if (isOver) return;
        isOver = true;
        resolve(reply);
        call?.cancel();
      };
      const call = this.open(machine, "/etcdserverpb.Lease/LeaseKeepAlive", {
        message: (body) => {
          if (++answers === ids.length) over({ code: 0, message: "", body });
        },
        end: over,
      });
      for (const ID of ids) call?.write(encodeMessage(api.LeaseKeepAliveRequest, { ID }));
      this.world.clock.after(timeoutMs, () => over(LATE));
    });
  }
}

/** Time after which a client gives up connecting to a machine that does not answer. */
const REFUSED_MS = 1000;
