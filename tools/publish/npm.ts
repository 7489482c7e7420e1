/** The package in a registry of npm. */
import { hash } from "node:crypto";
import { readFileSync } from "node:fs";
import { QUORD_VERSION } from "../../src/common/command-line/version.ts";
import { run, writeTree } from "../release/system.ts";
import { request } from "./http.ts";
import { escapedName, NPM_NAME } from "./npm-name.ts";
import { checkTrustedPublisher } from "./rights.ts";
import { setting, toolEnvironment } from "./settings.ts";
import { conflict, type Plan, type Target } from "./upload.ts";
import { isStable } from "./versions.ts";

/** What a registry says of a package. */
interface Packument {
  readonly versions?: Readonly<Record<string, { readonly dist: { readonly integrity: string } }>>;
  readonly "dist-tags"?: Readonly<Record<string, string>>;
}

export class NpmPackage implements Target {
  readonly name: string = `${NPM_NAME}@${QUORD_VERSION}`;
  readonly #registry = setting("NPM_REGISTRY");
  /** With a workflow's identity, npm signs the provenance, and a trusted publisher needs no token. */
  readonly #hasIdentity = Boolean(process.env["ACTIONS_ID_TOKEN_REQUEST_URL"]);
  readonly #usesToken = !this.#hasIdentity || Boolean(process.env["NPM_TOKEN"]);
  readonly #tarball: string;

  constructor(tarball: string) {
    this.#tarball = tarball;
  }

  /** Rejects for the faults that show without an upload. */
  async check(): Promise<void> {
    if (!isStable(QUORD_VERSION) && !(await this.versions()).some(isStable)) {
      throw new Error("npm makes a package's first version its latest, so that must be stable");
    }
    if (this.#usesToken) this.#npm("whoami");
    // A version that was published by hand needs no trusted publisher.
    else if (!(await this.isUploaded())) await checkTrustedPublisher(this.#registry);
  }

  /** Leaves out the empty version that only reserves the name: see docs/internals/releases.md. */
  async versions(): Promise<string[]> {
    return Object.keys((await this.#packument()).versions ?? {}).filter((one) => one !== "0.0.0");
  }

  async isUploaded(): Promise<boolean> {
    const found = (await this.#packument()).versions?.[QUORD_VERSION];
    const integrity = `sha512-${hash("sha512", readFileSync(this.#tarball), "base64")}`;
    if (found !== undefined && found.dist.integrity !== integrity) throw conflict(this.name);
    return found !== undefined;
  }

  /** Each upload must set a tag, and a trusted publisher may be unable to set another one later. */
  async upload({ isLatest }: Plan): Promise<void> {
    const otherTag = isStable(QUORD_VERSION) ? "backport" : "next";
    const flags = [`--tag=${isLatest ? "latest" : otherTag}`, `--provenance=${this.#hasIdentity}`];
    try {
      this.#npm("publish", this.#tarball, "--access=public", ...flags);
    } catch (error) {
      // npm still scans the upload of an earlier run. `isUploaded` will compare its bytes.
      if (!(error as Error).message.includes("previously staged version")) throw error;
    }
  }

  async isAnnounced({ isLatest }: Plan): Promise<boolean> {
    return !isLatest || (await this.#packument())["dist-tags"]?.["latest"] === QUORD_VERSION;
  }

  async announce(): Promise<void> {
    this.#npm("dist-tag", "add", this.name, "latest");
  }

  async #packument(): Promise<Packument> {
    // npm itself asks in this way when a cached answer will not do.
    const response = await request(
      `${this.#registry}/${escapedName(NPM_NAME)}?write=true`,
      {},
      404,
    );
    return response.ok ? ((await response.json()) as Packument) : {};
  }

  /** Runs npm in a private folder, without the settings of the machine, the user and any project. */
  #npm(...args: readonly string[]): void {
    const scope = this.#registry.replace("https:", "");
    const login = this.#usesToken ? `${scope}/:_authToken="${setting("NPM_TOKEN")}"\n` : "";
    const cwd = writeTree({ login, empty: "", "package.json": "{}" });
    const files = ["--userconfig=login", "--globalconfig=empty", "--cache=cache"];
    const flags = [`--registry=${this.#registry}/`, "--loglevel=warn", "--no-update-notifier"];
    run(["npm", ...args, ...files, ...flags], { cwd, env: toolEnvironment() });
  }
}
