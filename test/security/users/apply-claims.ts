/** What `quordctl apply` promises. Its test runs these claims on quord, and `apply.ts` on etcd. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { mock } from "node:test";
import { auth, Client, type Unary } from "../../../src/client/core/index.ts";
import { runCtl } from "../../../src/commands/quordctl/testkit.ts";
import { runUtl } from "../../../src/commands/quordutl/testkit.ts";
import type { Kind } from "../../lib/binaries.ts";
import { PATIENT } from "../../lib/clients/fixture.ts";
import { freshDir } from "../../lib/processes.ts";

/** Starts an empty member. With `--cert-file` among the flags, the endpoint has TLS. */
export type Start = (flags: string[]) => Promise<{ endpoint: string; stop(): Promise<unknown> }>;

const NOTHING = "Nothing to change\n";
const ROOT = "root: {passwordFile: one}";

/** A member, and a folder with the password files `one` and `two`. */
async function open(start: Start, tlsFlags?: string[]) {
  const dir = freshDir();
  const write = (name: string, content: string | Uint8Array) =>
    writeFileSync(join(dir, name), content);
  for (const name of ["one", "two"]) write(name, `secret-${name}\n`);
  const certs = join(dir, "certs");
  const flags = ["--bcrypt-cost=4"];
  if (tlsFlags !== undefined) {
    assert.equal((await runUtl(["certs", "localhost", "--out", certs])).status, 0);
    flags.push(`--cert-file=${certs}/localhost.crt`, `--key-file=${certs}/localhost.key`);
    flags.push(`--trusted-ca-file=${certs}/ca.crt`, ...tlsFlags);
  }
  const { endpoint, stop } = await start(flags);
  const common = [`--endpoints=${endpoint}`, ...PATIENT, ...(tlsFlags ? [`--certs=${certs}`] : [])];
  /** Resolves to all that the command prints. */
  const ctl = async (line: string, ...more: string[]): Promise<string> => {
    const { status, out, err } = await runCtl([...common, ...line.split(" "), ...more]);
    assert.equal(status !== 0, err.includes("Error: "), err);
    assert.doesNotMatch(`${out}${err}`, /secret-/);
    return `${out}${err}`;
  };
  const apply = (file: string, ...more: string[]): Promise<string> => {
    write("access.yaml", file);
    return ctl("apply", join(dir, "access.yaml"), ...more);
  };
  const url = `http://${endpoint.replace(/^\w+:\/\//, "")}`;
  return { url, ctl, apply, write, [Symbol.asyncDispose]: async () => void (await stop()) };
}

const READS = new Set<unknown>([
  auth.status,
  auth.userList,
  auth.userGet,
  auth.roleList,
  auth.roleGet,
]);
const WRITES = new Set<unknown>(Object.values(auth).filter((method) => !READS.has(method)));

/** Ends `run` before its write with this index, counted from 0. Resolves to whether it got there. */
async function killedAt(index: number, run: () => Promise<string>): Promise<boolean> {
  const { call } = Client.prototype;
  let writes = 0;
  function dying(this: Client, method: Unary<object, unknown>, request: object, context: object) {
    if (WRITES.has(method)) writes++;
    return writes > index
      ? Promise.reject(new Error("killed"))
      : call.call(this, method, request, context);
  }
  const mocked = mock.method(Client.prototype, "call", dying);
  const printed = await run().catch(String);
  mocked.mock.restore();
  assert.match(printed, writes > index ? /killed/ : /^Made |off again/m);
  return writes > index;
}

const BEFORE = `
roles:
  a: {readWrite: [{key: k/}, k/, moved/, solo/], read: [flip/]}
  old: {read: [renamed/]}
users: {${ROOT}, app: {roles: [a, old], passwordFile: one}, gone: {}}`;
const AFTER = `
roles:
  a: {read: [{key: k/}, k/, solo/], write: [flip/]}
  b: {readWrite: [moved/], read: [renamed/, flip/]}
users: {${ROOT}, app: {roles: [a, b], passwordFile: one}, new: {roles: [b]}}`;

export const applyClaims: Record<string, (start: Start, kind: Kind) => Promise<void>> = {
  async "it shows the difference, and the same command then writes nothing"(start, kind) {
    await using member = await open(start);
    const { apply, ctl } = member;
    const file = `
roles: {app: {read: ["", {from: a, to: c}], write: [app/]}}
users: {${ROOT}, app: {roles: [app]}}
policies: {app: {prefix: app/, maxBytes: 1KiB}}`;
    const difference = `+ policy app: prefix app/, maxBytes 1024, mode enforce
+ role root
+ role app
+ role app: read all keys
+ role app: read from a to c
+ role app: write prefix app/
+ user root: with a password
+ user root: role root
+ user app: without a password
+ user app: role app
~ authentication: on
`;
    assert.equal(await apply(file, "--dry-run"), `${difference}Dry run: would make 11 changes\n`);
    assert.ok((await apply(file)).startsWith(`${difference}Made 11 changes\n`));
    const status = () => ctl("auth status -w json --user=root:secret-one");
    const before = await status();
    assert.match(before, /"enabled":true/);
    const unenforced =
      /^Nothing to change\nError: the file's policies are stored, but not in force/;
    assert.match(await apply(file), kind === "quord" ? /^Nothing to change\n$/ : unenforced);
    assert.equal(await status(), before);
    assert.match(await apply(file.replace("1KiB", "5")), /^~ policy app: maxBytes 1024 -> 5\nMade/);

    const less = `users: {${ROOT}}\npolicies: {}`;
    assert.deepEqual(JSON.parse(await apply(less, "-w=json")), {
      dry_run: false,
      changes: [],
      kept: ["user", "policy"].map((kind) => ({ kind, name: "app" })),
    });
    assert.equal(await apply(less, "--prune"), "- user app\n- policy app\nMade 2 changes\n");
    const none = await apply("users: {}\nroles: {}", "--prune", "--user=root:secret-one");
    assert.equal(none, "- role app\nMade 1 change\n");
  },

  async "--prune-users-of deletes only the unlisted users who have that role"(start) {
    await using member = await open(start);
    const { apply } = member;
    const marked = "{roles: [mark]}";
    await apply(`roles: {mark: {}}\nusers: {${ROOT}, kept: ${marked}, gone: ${marked}, other: {}}`);
    const printed = await apply(`users: {${ROOT}, kept: ${marked}}`, "--prune-users-of=mark");
    assert.match(printed, /^- user gone\n {2}user other is not in the file.*\nMade 1 change\n$/);
  },

  async "after any write, all kept rights hold, and the next run finishes"(start) {
    await using member = await open(start);
    const { apply, ctl } = member;
    const asApp = (line: string) => ctl(line, "--user=app:secret-one");
    let index = 0;
    for (; ; index++) {
      assert.match(await apply(BEFORE, "--prune"), /Made/);
      if (!(await killedAt(index, () => apply(AFTER, "--prune")))) break;
      for (const prefix of ["k/", "solo/", "renamed/", "flip/"])
        assert.equal(await asApp(`get ${prefix} --prefix`), "", `${prefix} at ${index}`);
      assert.equal(await asApp("put moved/a 1"), "OK\n");
      await apply(AFTER, "--prune");
      assert.equal(await apply(AFTER, "--prune"), NOTHING);
    }
    assert.ok(index > 15);
    for (const key of ["k/", "k/a", "solo/a"]) assert.match(await asApp(`put ${key} 1`), /denied/);
  },

  async "root gets the file's password, whatever it had, and may change its own"(start) {
    await using member = await open(start);
    const { apply, ctl } = member;
    await ctl("user add root --no-password");
    await apply(`users: {${ROOT}, z: {passwordFile: one}}`);
    const rotate = () =>
      apply("users: {root: &p {passwordFile: two}, z: *p}", "--user=root:secret-one");
    assert.equal(await rotate(), "~ user z: password\n~ user root: password\nMade 2 changes\n");
    assert.equal(await rotate(), NOTHING);
    assert.match(await ctl("get a --user=root:secret-one"), /authentication failed/);
  },

  async "what would lock somebody out is refused before the first write"(start) {
    await using member = await open(start);
    const { apply, ctl } = member;
    assert.match(await apply("users: {root: {}}"), /^Error: nothing was changed: .* lock root out/);
    assert.match(await apply("users: {a: {}}"), /needs the user root/);
    assert.match(await apply(`users: {${ROOT}, a: {roles: [b]}}`), /role b, which the file lacks/);
    assert.equal(await ctl("user list"), "");
    await apply(`users: {${ROOT}, a: {}, ops: {roles: [root], passwordFile: two}}`);
    const asOps = (file: string, ...more: string[]) =>
      apply(file, "--user=ops:secret-two", ...more);
    assert.match(await asOps("users: {ops: {}}"), /^Error: .* takes the role root from ops/);
    assert.match(await asOps("users: {}", "--prune"), /^Error: .* takes the role root from ops/);
    assert.match(await asOps("users: {a: {passwordFile: one}}"), /^Error: .* cannot get one/);
    const own = await asOps("users: {ops: {roles: [root], keepPassword: false}}");
    assert.match(own, /^Error: nothing was changed: the file removes the password of ops/);
  },

  async "a token does not remove the only administrator who can log in"(start) {
    await using member = await open(start);
    const { apply, ctl } = member;
    await apply("users: {root: {}, ops: {roles: [root], passwordFile: two}}");
    const body = JSON.stringify({ name: "ops", password: "secret-two" });
    const answer = await fetch(`${member.url}/v3/auth/authenticate`, { method: "POST", body });
    const asOps = `--auth-jwt-token=${((await answer.json()) as { token: string }).token}`;
    const refusal = /^Error: nothing was changed: the file takes the role root from ops/;
    assert.match(await apply("users: {root: {}}", asOps, "--prune-users-of=root"), refusal);
    assert.match(await apply("users: {ops: {keepPassword: true}}", asOps), refusal);
    assert.equal(await ctl("user list --user=ops:secret-two"), "ops\nroot\n");
  },

  async "a password goes only when the file says so, and can come back"(start, kind) {
    await using member = await open(start);
    const { apply, ctl } = member;
    const withJob = (job: string) => apply(`users: {${ROOT}, job: {roles: [root], ${job}}}`);
    const asJob = () => ctl("get a --user=job:secret-two");
    await withJob("passwordFile: two");
    assert.equal(await asJob(), "");
    assert.match(await withJob(""), /^Error: nothing was changed: .* of the user job stays/);
    assert.equal(await withJob("keepPassword: true"), NOTHING);
    assert.equal(await asJob(), "");
    const removal = "- user job: password\nMade 1 change\n";
    assert.equal(await withJob("keepPassword: false"), removal);
    assert.match(await asJob(), /authentication failed/);
    // etcd does not tell that the password is gone.
    assert.equal(await withJob("keepPassword: false"), kind === "quord" ? NOTHING : removal);
    if (kind === "quord") assert.equal(await withJob(""), NOTHING);
    assert.equal(await withJob("passwordFile: two"), "~ user job: password\nMade 1 change\n");
    assert.equal(await asJob(), "");
  },

  async "a certificate alone turns authentication on, if members take it for a user"(start) {
    for (const flags of [["--client-cert-auth"], []]) {
      await using member = await open(start, flags);
      const { apply, ctl } = member;
      const isUser = flags.length > 0;
      const run = () => apply("users: {root: {}}");
      for (let index = 0; await killedAt(index, run); index++) {
        assert.match(await run(), isUser ? /^Made /m : /off again.*--client-cert-auth/);
        assert.match(await ctl("auth status"), isUser ? /true/ : /false/);
        assert.equal(await ctl("user list"), "root\n");
        for (const line of ["auth disable", "user delete root", "role delete root"])
          await ctl(line);
      }
      if (isUser) assert.equal(await run(), NOTHING);
    }
  },

  async "the run that turns authentication on names the earlier passwords that stay"(start) {
    await using member = await open(start);
    const { apply, ctl } = member;
    for (const name of ["root", "app", "gone", "ops", "trial"]) await ctl(`user add ${name}:old`);
    await ctl("user add bare --no-password");
    await ctl("user grant-role trial root");
    const file = `users: {root: {}, app: {keepPassword: true}, gone: {keepPassword: false},
      bare: {}, new: {}, ops: {roles: [root], passwordFile: one}}`;
    assert.doesNotMatch(await apply(file, "--dry-run", "--prune"), /Warning|Error/);
    const printed = await apply(file);
    assert.deepEqual(printed.match(/(?<=^Warning: the user )\w+(?=.* its password)/gm), ["trial"]);
    assert.match(printed, /^Error: all changes are made, but .* of the user root stays/m);
    for (const name of ["root", "app"])
      assert.match(await ctl(`user get ${name} --user=${name}:old`), /^User: /);
    for (const name of ["gone", "ops"])
      assert.match(await ctl(`get a --user=${name}:old`), /authentication failed/);
  },

  async "a root who was added by hand need not be listed, and keeps its password"(start) {
    const bothWays: [tlsFlags: string[] | undefined, credentials: string[]][] = [
      [["--client-cert-auth"], []],
      [undefined, ["--user=root:old"]],
    ];
    for (const [tlsFlags, credentials] of bothWays) {
      await using member = await open(start, tlsFlags);
      const { apply, ctl } = member;
      await ctl("user add root:old");
      const file = "users: {app: {}}";
      assert.match(await apply(file, "--user=root:wrong"), /^Error: .* off again.* --user/m);
      assert.match(await apply(file, "--prune", ...credentials), /^~ authentication: on\nMade /m);
      assert.equal(
        await apply("users: {root: {keepPassword: true}, app: {}}", ...credentials),
        NOTHING,
      );
      assert.match(await apply("users: {root: {}}", ...credentials), /^Error: nothing was changed/);
      assert.equal(await ctl("user list --user=root:old"), "app\nroot\n");
    }
  },

  async "without tokens, only a certificate counts as a way in"(start, kind) {
    for (const file of [`users: {${ROOT}}`, "users: {root: {}}"]) {
      await using certified = await open(start, ["--auth-token=", "--client-cert-auth"]);
      assert.match(await certified.apply(file), /^Made /m);
      assert.equal(await certified.ctl("user list"), "root\n");
      await using member = await open(start, ["--auth-token="]);
      assert.match(await member.apply(file), /^Error: .* an empty --auth-token/m);
      // etcd does not tell beforehand.
      if (kind === "quord") assert.equal(await member.ctl("user list"), "");
    }
  },

  async "a password file is read as editors save it, or refused with the cause"(start) {
    await using member = await open(start);
    const applied = (content: string | Uint8Array): Promise<string> => {
      member.write("one", content);
      return member.apply(`\uFEFFusers:\r\n  ${ROOT}\r\n`);
    };
    const password = "secret-\u00E9 x";
    await applied(password);
    assert.equal(await member.ctl("get a", `--user=root:${password}`), "");
    const marked = `\uFEFF${password}\r\n`;
    for (const content of [`${password}\n\n`, marked, Buffer.from(marked, "utf16le")])
      assert.equal(await applied(content), NOTHING);
    assert.match(await applied(Buffer.from(password, "latin1")), /not in UTF-8/);
    assert.match(await applied("secret-\uFFFD x"), /has U\+FFFD/);
    assert.match(await applied(`${password} \r\n`), /a space before or after/);
    assert.match(await applied(`${password}\nnote`), /more than one line/);
    assert.match(await applied("\n"), /is empty/);
    assert.match(await applied("\u00E9".repeat(37)), /more than 72 bytes/);
  },
};
