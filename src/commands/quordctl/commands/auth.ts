import { EXIT, Exit } from "../../../common/command-line/index.ts";
import { api, fail } from "../../../wire/proto/index.ts";
import type { Client, Deadline } from "../../../client/core/index.ts";
import { badArgs, callOrExit, commandDeadline, define, defineSub } from "../define.ts";
import { messageView } from "../printers/view.ts";

/**
 * The name of both the administrator and its role. That user must have that role before
 * authentication can be enabled.
 */
const ROOT = "root";

const enable = defineSub({
  use: "enable",
  short: "Let in only users with a password or a certificate",
  long: `
The user root must exist.`,
  example: `
quordctl user add root:secret
quordctl auth enable`,
  run: async ({ args, context: ctl }) => {
    if (args.length !== 0) badArgs("auth enable command does not accept any arguments");
    const deadline = await commandDeadline(ctl);
    await enableWithRoot(await ctl.connect(), deadline);
    ctl.out("Authentication Enabled\n");
    ctl.narrator?.say("Note", ["From now on, commands need a user, such as --user root."]);
  },
});

/**
 * Enables authentication. If the user `root` lacks the role `root`, creates and grants the role.
 */
async function enableWithRoot(client: Client, deadline: Deadline): Promise<void> {
  const { auth, describeError } = await import("../../../client/core/index.ts");
  try {
    await client.call(auth.enable, {}, { deadline });
  } catch (error) {
    const reason = describeError(error, deadline);
    if (reason !== fail("rootRoleNotExist").message) throw new Exit(EXIT.error, reason);
    await callOrExit(client, auth.roleAdd, { name: ROOT }, { deadline });
    await callOrExit(client, auth.userGrantRole, { user: ROOT, role: ROOT }, { deadline });
    await enableWithRoot(client, deadline);
  }
}

const disable = defineSub({
  use: "disable",
  short: "Let everybody in",
  example: "quordctl auth disable --user=root:secret",
  run: async ({ args, context: ctl }) => {
    if (args.length !== 0) badArgs("auth disable command does not accept any arguments");
    const deadline = await commandDeadline(ctl);
    const { auth } = await import("../../../client/core/index.ts");
    await callOrExit(await ctl.connect(), auth.disable, {}, { deadline });
    ctl.out("Authentication Disabled\n");
  },
});

const status = defineSub({
  use: "status",
  short: "Show whether authentication is on",
  example: "quordctl auth status",
  run: async ({ args, context: ctl }) => {
    if (args.length !== 0) badArgs("auth status command does not accept any arguments");
    const deadline = await commandDeadline(ctl);
    const { auth } = await import("../../../client/core/index.ts");
    const answer = await callOrExit(await ctl.connect(), auth.status, {}, { deadline });
    ctl.show(
      messageView(api.AuthStatusResponse, answer, {
        simple: (page) => {
          page.line(`Authentication Status: ${answer.enabled}`);
          page.line(`AuthRevision: ${answer.authRevision}`);
        },
      }),
    );
  },
});

export const auth = define({
  use: "auth <enable or disable>",
  long: `
Once authentication is on, each request needs a user with permission for it.`,
  commands: [enable, disable, status],
});
