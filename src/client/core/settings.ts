import { systemLookUp } from "../../wire/sockets/index.ts";

/** The limits of messages are left to the members. */
const MESSAGE_BYTES_MAX = 2 ** 31 - 1;

/** Options of a `Client` that lives as long as its program, as in `quord/client` and the agent. */
export const LONG_LIVED_CLIENT = {
  tls: undefined,
  lookUp: systemLookUp,
  prefersLeader: true,
  // An ordinary election is over sooner, and makes no client connect again.
  leaderlessMs: 3_000,
  keepAliveMs: 0,
  keepAliveTimeoutMs: 0,
  sendBytesMax: MESSAGE_BYTES_MAX,
  receiveBytesMax: MESSAGE_BYTES_MAX,
};
