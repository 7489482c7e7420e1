import { api } from "../../../wire/proto/index.ts";
import type { Ctl } from "../ctl.ts";
import { badArgs, callOrExit, commandDeadline, define, defineSub } from "../define.ts";
import { messageView } from "../printers/view.ts";

const { VALIDATE, ENABLE, CANCEL } = api.DOWNGRADE_ACTION;

const validate = defineSub({
  use: "validate <TARGET_VERSION>",
  short: "Check whether the cluster can go back to a version",
  example: "quordctl downgrade validate 3.6",
  run: ({ args, context: ctl }) =>
    downgradeTo(ctl, { action: VALIDATE, version: targetVersion(args) }, "validate"),
});

const enable = defineSub({
  use: "enable <TARGET_VERSION>",
  short: "Begin to go back to a version",
  example: "quordctl downgrade enable 3.6",
  run: ({ args, context: ctl }) =>
    downgradeTo(ctl, { action: ENABLE, version: targetVersion(args) }, "enable"),
});

const cancel = defineSub({
  use: "cancel",
  short: "Stay with the present version after all",
  example: `
quordctl downgrade enable 3.6
quordctl downgrade cancel`,
  run: ({ context: ctl }) => downgradeTo(ctl, { action: CANCEL, version: "" }, "cancel"),
});

function targetVersion(args: readonly string[]): string {
  if (args.length < 1) badArgs("TARGET_VERSION not provided");
  if (args.length > 1) badArgs("too many arguments");
  return args[0] === "" ? badArgs("target version not provided") : args[0]!;
}

async function downgradeTo(ctl: Ctl, request: api.DowngradeRequest, verb: string): Promise<void> {
  const deadline = await commandDeadline(ctl);
  const client = await ctl.connect();
  const { maintenance } = await import("../../../client/core/index.ts");
  const answer = await callOrExit(client, maintenance.downgrade, request, { deadline });
  ctl.show(
    messageView(api.DowngradeResponse, answer, {
      simple: (page) => page.line(`Downgrade ${verb} success, cluster version ${answer.version}`),
    }),
  );
}

export const downgrade = define({
  use: "downgrade <TARGET_VERSION>",
  long: `
A cluster can go back by one minor version. Enable the downgrade, wait until
"quordctl endpoint status" shows the older storage version for all members, and
replace the servers one at a time.`,
  commands: [validate, enable, cancel],
});
