import { boolFlag, EXIT, Exit, stringFlag } from "../../../common/command-line/index.ts";
import { type Client, kv } from "../../../client/core/index.ts";
import {
  addressProblem,
  DIRECTORY,
  drain,
  drainOrder,
  type Listing,
  listingOf,
  listingsOf,
  nameProblem,
  readTxn,
  undrain,
} from "../../../client/directory/index.ts";
import { list } from "../../../client/transfer/index.ts";
import type { Ctl } from "../ctl.ts";
import { badArgs, callOrExit, commandDeadline, define, defineSub, orExit } from "../define.ts";
import { instancesView, servicesView } from "../printers/services.ts";
import { completed, serviceRun } from "./service-run.ts";
import { reader } from "./stored-keys.ts";

const listServices = defineSub({
  use: "list",
  short: "List the services, and count their instances",
  long: `
"absent" counts drained addresses at which nothing is registered.`,
  example: `
quordctl service list --write-out=table`,
  run: async ({ args, context: ctl }) => {
    if (args.length > 0) badArgs('service list takes no arguments; for one service use "show"');
    const { pairs } = await list(reader(ctl, await connect(ctl)), DIRECTORY);
    ctl.show(servicesView(listingsOf(pairs, warner(ctl))));
  },
});

const show = defineSub({
  use: "show <name>",
  short: "List the instances of a service, with their health",
  example: `
quordctl put services/api/10.0.0.7:80 '{"Addr":"10.0.0.7:80"}'
quordctl service show api`,
  run: async ({ args, context: ctl }) => {
    if (args.length !== 1) badArgs("service show needs the name of a service");
    refuse(nameProblem(args[0]!));
    const listing = await read(ctl, await connect(ctl), args[0]!);
    if (listing.instances.length + listing.drains.length === 0)
      throw new Exit(EXIT.error, `the service ${args[0]} has no instance`);
    ctl.show(instancesView(listing));
  },
});

const drainInstance = defineSub({
  use: "drain <name> <address> [options]",
  short: "Take an instance out of service, or with --undo put it back",
  long: `
Consumers drop the instance at once. It stays drained whatever its checks say,
and also when its owner starts again. An address such as :8080 gets this
machine's address on its default route.

A program that knows nothing of drains, such as go-zero's publisher, may
register again, and then gets traffic from Go's resolver. "service show"
says so.`,
  example: `
quordctl service drain api 10.0.0.7:80 --reason='new disk' --force
quordctl service drain api 10.0.0.7:80 --undo`,
  flags: {
    reason: stringFlag("a note for other operators"),
    undo: boolFlag("end the drain"),
    force: boolFlag("drain also an address at which nothing is registered now"),
  },
  run: async ({ args, context: ctl }, { reason, undo, force }) => {
    if (args.length !== 2) badArgs("service drain needs the name of a service, and an address");
    const [service, address] = [args[0]!, completed(args[1]!)];
    refuse(nameProblem(service) ?? addressProblem(address));
    if (undo && reason !== "") badArgs("--undo takes no --reason");
    const client = await connect(ctl);
    const before = only(address, await read(ctl, client, service));
    if (before.instances.length + before.drains.length === 0 && !force) {
      const hint = undo ? "" : "; --force drains the address all the same";
      throw new Exit(EXIT.error, `the service ${service} has no instance at ${address}${hint}`);
    }
    const order = drainOrder({ service, address }, reason, before);
    const context = { deadline: await commandDeadline(ctl) };
    await orExit(() => (undo ? undrain : drain)(client, order, context));
    ctl.show(instancesView(only(address, await read(ctl, client, service, { isQuiet: true }))));
  },
});

export const service = define({
  use: "service <subcommand>",
  commands: [listServices, show, drainInstance, serviceRun],
});

function refuse(problem: string | undefined): void {
  if (problem !== undefined) badArgs(problem);
}

function connect(ctl: Ctl): Promise<Client> {
  ctl.requireFormat("simple", "table", "json");
  return ctl.connect();
}

async function read(
  ctl: Ctl,
  client: Client,
  name: string,
  { isQuiet } = { isQuiet: false },
): Promise<Listing> {
  const deadline = await commandDeadline(ctl);
  const answer = await callOrExit(client, kv.txn, readTxn(name), { deadline });
  return listingOf(name, answer, isQuiet ? undefined : warner(ctl));
}

function only(wanted: string, { instances, healthy, drains }: Listing): Listing {
  const is = ({ address }: { readonly address: string }): boolean => address === wanted;
  return {
    instances: instances.filter(is),
    healthy: healthy.filter(is),
    drains: drains.filter(is),
  };
}

const warner = (ctl: Ctl) => (error: Error) => ctl.err(`Warning: ${error.message}\n`);
