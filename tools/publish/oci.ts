/** An image or a chart in an OCI registry. skopeo speaks the protocol. */
import { join } from "node:path";
import { run, sha256, writeTree } from "../release/system.ts";
import type { Layout } from "./layouts.ts";
import { ociLogin, setting, toolEnvironment } from "./settings.ts";
import { conflict, type Plan, type Target } from "./upload.ts";

interface Artifact extends Layout {
  readonly repository: string;
  readonly tag: string;
  /** A chart needs no `latest`, because helm chooses the highest stable version by itself. */
  readonly hasLatest: boolean;
}

/** skopeo's words for the status 404. Any other failure leaves it open whether a tag is free. */
const NOT_FOUND = /manifest unknown|name unknown|404 \(Not Found\)/;

export class OciRepository implements Target {
  readonly name: string;
  readonly #artifact: Artifact;
  readonly #login = `--authfile=${writeLogin()}`;

  constructor(artifact: Artifact) {
    this.name = `${artifact.repository}:${artifact.tag}`;
    this.#artifact = artifact;
  }

  async versions(): Promise<string[]> {
    const list = lookUp("list-tags", this.#login, `docker://${this.#artifact.repository}`);
    const tags: string[] = JSON.parse(list ?? "{}").Tags ?? [];
    return tags.map((tag) => tag.replace(/^v/, ""));
  }

  async isUploaded(): Promise<boolean> {
    const digest = this.#digestOf(this.#artifact.tag);
    if (digest !== undefined && digest !== this.#artifact.digest) throw conflict(this.name);
    return digest !== undefined;
  }

  async upload(): Promise<void> {
    this.#push(this.#artifact.tag);
  }

  async isAnnounced({ isLatest }: Plan): Promise<boolean> {
    this.#checkPublic();
    const { hasLatest, digest } = this.#artifact;
    return !(isLatest && hasLatest) || this.#digestOf("latest") === digest;
  }

  async announce(): Promise<void> {
    this.#push("latest");
  }

  /** A new package on GitHub can be private, and only its owner can change that. */
  #checkPublic(): void {
    try {
      skopeo("inspect", "--raw", "--no-creds", `docker://${this.name}`);
    } catch (error) {
      const advice = `${this.name} cannot be read without a login; make it public, and run again`;
      throw new Error(`${advice}\n${(error as Error).message}`, { cause: error });
    }
  }

  #push(tag: string): void {
    const { folder, repository } = this.#artifact;
    const flags = ["--all", "--preserve-digests", "--retry-times=3", this.#login];
    skopeo("copy", ...flags, `oci:${folder}`, `docker://${repository}:${tag}`);
  }

  #digestOf(tag: string): string | undefined {
    const reference = `docker://${this.#artifact.repository}:${tag}`;
    const manifest = lookUp("inspect", "--raw", this.#login, reference);
    return manifest === undefined ? undefined : `sha256:${sha256(Buffer.from(manifest))}`;
  }
}

/** Only this user can enter the file's folder, which is removed at exit. */
function writeLogin(): string {
  const login = JSON.stringify({ auths: { [setting("OCI_REGISTRY")]: { auth: ociLogin() } } });
  return join(writeTree({ login }), "login");
}

function lookUp(...args: readonly string[]): string | undefined {
  try {
    return skopeo(...args);
  } catch (error) {
    if (NOT_FOUND.test((error as Error).message)) return undefined;
    throw error;
  }
}

function skopeo(...args: readonly string[]): string {
  return run(["skopeo", ...args], { env: toolEnvironment() });
}
