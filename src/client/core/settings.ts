import { systemLookUp } from "../../wire/sockets/index.ts";

/** In effect no limit: the members enforce their own limits on the size of messages. */
const MESSAGE_BYTES_MAX = 2 ** 31 - 1;

/** Options of a `Client` that lives as long as its program, as in `quord/client` and the agent. */
export const LONG_LIVED_CLIENT = {
  tls: undefined,
  lookUp: systemLookUp,
  prefersLeader: true,
  // An ordinary election takes less time than this, so it makes no client reconnect.
  leaderlessMs: 3_000,
  keepAliveMs: 0,
  keepAliveTimeoutMs: 0,
  sendBytesMax: MESSAGE_BYTES_MAX,
  receiveBytesMax: MESSAGE_BYTES_MAX,
};
