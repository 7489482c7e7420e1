/** Runs the manual's steps for a lost root password on one of three members. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { ROOT } from "../../lib/binaries.ts";
import { guideSteps } from "../../lib/manual/commands.ts";
import { assertShown } from "../../lib/manual/output.ts";
import { freePort, freshDir, type Member, run, spawnMember } from "../../lib/processes.ts";
import { eventually } from "../../lib/until.ts";

const guide = guideSteps("docs/guides/recovery.md");
const STEPS = guide("The root password is lost", ["certify", "start", "change", "check"]);
const NAMES = ["m1", "m2", "m3"];

async function resetPassword(t: TestContext, scheme: "http" | "https"): Promise<void> {
  const dir = freshDir();
  const sh = async (script: string): Promise<string> => {
    const start = `cd "${dir}"; PATH="${ROOT}/bin:$PATH"`;
    const { code, stdout, stderr } = await run("bash", ["-ec", `${start}\n${script}`]);
    assert.equal(code, 0, stderr);
    return stdout;
  };
  const newUrls = (): Promise<string[]> =>
    Promise.all(NAMES.map(async () => `${scheme}://127.0.0.1:${await freePort()}`));
  const [clients, peers] = [await newUrls(), await newUrls()];
  const list = NAMES.map((name, i) => `${name}=${peers[i]}`);
  writeFileSync(join(dir, "members"), `${list.join("\n")}\n`);
  await sh("quordutl certs m1 m2 m3 --client app --out certs; rm certs/ca.key certs/root.*");
  const secure = [
    `--members-file=${dir}/members`,
    `--certs=${dir}/certs`,
    "--client-cert-allowed-cn=app",
    `--auth-token=jwt,sign-method=ES256,priv-key=${dir}/certs/m1.key`,
  ];
  const start = async (i: number, more: readonly string[] = []): Promise<Member> => {
    const flags = [
      [`--name=${NAMES[i]}`, `--data-dir=${dir}/${i}`, "--bcrypt-cost=4"],
      [`--listen-client-urls=${clients[i]}`, `--advertise-client-urls=${clients[i]}`],
      [`--listen-peer-urls=${peers[i]}`, `--initial-advertise-peer-urls=${peers[i]}`],
      scheme === "https" ? secure : [`--initial-cluster=${list}`],
      more,
    ].flat();
    const member = await spawnMember("quord", { isBare: true, flags });
    t.after(() => member.kill());
    return member;
  };
  const tls = scheme === "https" ? "--certs certs --cert certs/app.crt --key certs/app.key" : "";
  const ctl = (i: number, words: string): Promise<string> =>
    sh(`quordctl --endpoints ${clients[i]} --dial-timeout 50s ${tls} ${words}`);

  const [first] = await Promise.all(NAMES.map((_, i) => start(i)));
  await eventually(() => ctl(0, "endpoint health --cluster"));
  for (const words of ["put a old", "put a new", "user add root:lost", "auth enable"])
    await ctl(0, words);

  const port = String(await freePort());
  const here = (step: string): string =>
    step.replaceAll("23799", port).replaceAll("reset", `${dir}/reset`);
  await first!.stop();
  assertShown(await sh(`${STEPS.certify.command} 2>&1`), STEPS.certify.output);
  const [, , ...flags] = here(STEPS.start.command).split(/[\s\\]+/);
  const opened = await start(0, flags);
  const change = `printf 'found\\nfound\\n' | ${here(STEPS.change.command)} 2>&1`;
  assertShown(await eventually(() => sh(change)), STEPS.change.output);
  await opened.stop();
  await start(0);

  for (const i of NAMES.keys())
    assert.equal(await eventually(() => ctl(i, "--user root:found get a --rev 2")), "a\nold\n");
  const check = `echo found | ${STEPS.check.command} --endpoints ${clients[0]} ${tls} 2>&1`;
  assertShown(await sh(check), STEPS.check.output);
  await assert.rejects(ctl(0, "--user root:lost get a"), /authentication failed/);
  await assert.rejects(ctl(0, "get a"), /user name is empty|permission denied/);
  assert.doesNotMatch(await ctl(0, "--user root:found member list"), new RegExp(`:${port}\\b`));
}

test("a lost root password is reset in a cluster without TLS", (t) => resetPassword(t, "http"));

test("and in one with a members file and JWTs, whose CA's key is lost, too", (t) =>
  resetPassword(t, "https"));
