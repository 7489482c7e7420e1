/** A copy of this checkout at a tag, in which the steps of the workflow run. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, globSync, readFileSync, symlinkSync, unlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { QUORD_VERSION } from "../../../src/common/command-line/version.ts";
import { run } from "../../../tools/release/system.ts";
import { interopBin, ROOT } from "../../lib/binaries.ts";
import { freshDir } from "../../lib/processes.ts";
import { type Environment, type Registries, REPOSITORY } from "./registries.ts";

const COPIED = ["{bin,deploy,dist,docs,src,test,tools,LICENSE}", "*.{json,md}"];

export class Checkout {
  readonly root: string = freshDir();
  /** The folder with the files of the release. */
  readonly release: string = join(this.root, "release");
  readonly #registries: Registries;
  readonly #tag: string;

  constructor(registries: Registries, version: string) {
    this.#registries = registries;
    this.#tag = `v${version}`;
    run(["cp", "-a", ...globSync(COPIED, { cwd: ROOT }), this.root], { cwd: ROOT });
    writeFileSync(join(this.root, "CHANGELOG.md"), `## ${version}\n`);
    if (version !== QUORD_VERSION) registries.sh(`npm run raise-version -- ${version}`, this.root);
  }

  /** With a message, the tag is an annotated one. */
  async pushTag(message = ""): Promise<void> {
    const tag = { tag_name: this.#tag, message };
    await this.#registries.forge("POST", `repos/${REPOSITORY}/tags`, tag);
  }

  /** Packs a copy of the files in `built`. As in the workflow, only this step has node_modules. */
  async pack(built: string): Promise<void> {
    const modules = join(this.root, "node_modules");
    cpSync(built, this.release, { recursive: true });
    symlinkSync(join(ROOT, "node_modules"), modules);
    await this.#step("pack", { GITHUB_TOKEN: "", NPM_TOKEN: "", QUORD_INTEROP_BIN: interopBin() });
    unlinkSync(modules);
  }

  /** Resolves with the step's output, or rejects with it. `changes` replace variables. */
  upload(changes: Environment = {}): Promise<string> {
    return this.#step("upload", changes);
  }

  /** As `upload`, for the step that only checks. */
  rights(changes: Environment = {}): Promise<string> {
    return this.#step("rights", changes);
  }

  /** Also rejects if a token is in the output, or in the arguments of any process. */
  async #step(step: string, changes: Environment): Promise<string> {
    const ref = `refs/tags/${this.#tag}`;
    const env: Environment = { ...this.#registries.workflow(), GITHUB_REF: ref, ...changes };
    const trace = join(freshDir(), "trace");
    const strace = ["-f", "--seccomp-bpf", "--trace=execve", "-s100000", `--output=${trace}`];
    const script = `exec node tools/publish/main.ts ${step} release 2>&1`;
    const child = spawn("strace", [...strace, "sh", "-c", script], { cwd: this.root, env });
    const [output, [status]] = await Promise.all([text(child.stdout), once(child, "close")]);
    const visible = output + readFileSync(trace, "utf8");
    assert.ok(visible.includes('"tools/publish/main.ts"'), "strace has recorded no arguments");
    const login = btoa(`${env["GITHUB_ACTOR"]}:${env["GITHUB_TOKEN"]}`);
    for (const secret of [env["GITHUB_TOKEN"], env["NPM_TOKEN"], login]) {
      assert.ok(!secret || !visible.includes(secret), "a token is visible");
    }
    if (status !== 0) throw new Error(output);
    return output;
  }
}
