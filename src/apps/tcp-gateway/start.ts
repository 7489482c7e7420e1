import { quoteText } from "../../common/base/index.ts";
import {
  command,
  type CommandBody,
  Descriptor,
  durationFlag,
  EXIT,
  Exit,
  type FlagValues,
  stringFlag,
} from "../../common/command-line/index.ts";
import { joinHostPort, splitHostPort } from "../../wire/sockets/index.ts";
import { parseEndpoint } from "../../client/core/index.ts";
import { logRunning } from "../../server/serve/index.ts";
import { settleEngine } from "../../server/process/index.ts";
import {
  addressesOf,
  endpointFlags,
  findEndpoints,
  openLog,
  openPort,
  runUntilSignal,
} from "../shared/index.ts";
import { leadsBack, type Target, TcpGateway } from "./tcp-gateway.ts";

/** As in etcd, a `--retry-delay` of 0 means this delay. */
const RETRY_MS_UNSET = 300_000;

const gatewayFlags = {
  ...endpointFlags,
  "retry-delay": durationFlag("time between attempts to reach a member that has failed", 60_000),
  "trusted-ca-file": stringFlag("no effect: clients check the certificates of members"),
};

export const startGateway: CommandBody<unknown> = command({
  use: "start",
  long: `
Each connection goes to one member that can be reached. The gateway does not
read the bytes, so TLS, gRPC and HTTP pass as they are.`,
  example: "quord gateway start --endpoints a.example:2379,b.example:2379,c.example:2379",
  flags: gatewayFlags,
  run: ({ argv }, flags) => start(flags, argv),
});

async function start(
  flags: FlagValues<typeof gatewayFlags>,
  argv: readonly string[],
): Promise<void> {
  const logger = openLog("info");
  logRunning(logger, argv);
  const { "listen-addr": address } = flags;
  if (flags["trusted-ca-file"] !== "") {
    logger.warn(
      "--trusted-ca-file has no effect: TLS passes unread, and clients check the members",
    );
  }
  const targets = (await findEndpoints(flags, logger)).map(({ url, priority, weight }): Target => {
    const { target } = parseEndpoint(url);
    const place = splitHostPort(target) ?? refuse(`error parsing endpoint ${quoteText(target)}`);
    return { host: place.host || "localhost", port: place.port, priority, weight };
  });
  const own = splitHostPort(address) ?? refuse(`failed to validate listen address: ${address}`);
  const listening = { addresses: await addressesOf(own.host), port: own.port };
  if (listening.addresses.length === 0) refuse(`failed to resolve listen host: ${own.host}`);
  const found = await Promise.all(targets.map(({ host }) => addressesOf(host)));
  for (const [i, { host, port }] of targets.entries()) {
    const addresses = found[i]!;
    if (addresses.length === 0) refuse(`failed to resolve endpoint host: ${host}`);
    const loop = addresses.find((each) => leadsBack(each, port, listening));
    if (loop === undefined) continue;
    const way = `${host}:${port}->${loop}:${port}`;
    refuse(`SRV or endpoint (${way}) should not resolve to the gateway listen addr (${address})`);
  }
  if (targets.length === 0) refuse("no endpoints found");
  const retryMs = flags["retry-delay"] > 0 ? flags["retry-delay"] : RETRY_MS_UNSET;
  const gateway = new TcpGateway({ targets, listening, retryMs, logger });
  // Each client also needs a connection to its member.
  const listener = await openPort(own, logger, { descriptorsEach: 2 });
  listener.serve((socket) => void gateway.serve(socket));
  runUntilSignal(logger, async () => listener.close());
  settleEngine();
  const endpoints = targets.map(({ host, port }) => joinHostPort(host, port));
  logger.info("ready to proxy client requests", { endpoints });
}

/** etcd's gateway prints these reasons to standard output. */
function refuse(reason: string): never {
  new Descriptor(1).write(`${reason}\n`);
  throw new Exit(EXIT.error);
}
