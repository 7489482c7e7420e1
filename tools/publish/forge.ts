/** The page of a release with its files, by GitHub's REST API. It is a draft until it is announced. */
import { openAsBlob } from "node:fs";
import { join } from "node:path";
import { QUORD_VERSION } from "../../src/common/command-line/version.ts";
import { sha256 } from "../release/system.ts";
import type { Sums } from "./files.ts";
import { request } from "./http.ts";
import { installSpec, NPM_NAME } from "./npm-name.ts";
import { type Names, setting, TAG } from "./settings.ts";
import { conflict, type Plan, type Target } from "./upload.ts";
import { isStable } from "./versions.ts";

interface Release {
  readonly id: number;
  readonly tag_name: string;
  readonly draft: boolean;
  /** It may end in a URI template, such as `{?name,label}`. */
  readonly upload_url: string;
}

interface Asset {
  readonly id: number;
  readonly name: string;
  readonly browser_download_url: string;
  /** GitHub serves the files of a draft only here. Gitea lacks this field and the next. */
  readonly url?: string;
  /** An upload that broke off can leave an entry in another state than `uploaded`. */
  readonly state?: string;
}

/** A tag names a commit. An annotated one does so through an object of the type `tag`. */
interface Tag {
  readonly object: { readonly type: string; readonly sha: string };
}

const BYTES = "application/octet-stream";

export class Forge implements Target {
  readonly name: string;
  readonly #api = `${setting("GITHUB_API_URL")}/repos/${setting("GITHUB_REPOSITORY")}`;
  readonly #authorization = `Bearer ${setting("GITHUB_TOKEN")}`;
  readonly #dir: string;
  readonly #sums: Sums;
  readonly #notes: string;

  constructor(dir: string, sums: Sums, names: Names) {
    this.name = `${names.source}/releases/tag/${TAG}`;
    this.#dir = dir;
    this.#sums = sums;
    this.#notes = notesOf(names);
  }

  /**
   * Rejects if the tag is missing: the forge would create it, at whatever commit is the newest.
   * Also rejects if it has moved since the run began, because the files are then of other sources.
   */
  async check(): Promise<void> {
    // The answer is one reference, or a list of those that begin with the name.
    const found = await this.#call<(Tag & { ref: string })[]>("GET", `git/refs/tags/${TAG}`);
    let tag: Tag | undefined = [found].flat().find(({ ref }) => ref === `refs/tags/${TAG}`);
    if (tag === undefined) throw new Error(`the repository has no tag ${TAG}`);
    const built = setting("GITHUB_SHA");
    while (tag.object.sha !== built) {
      const { type, sha }: Tag["object"] = tag.object;
      if (type !== "tag") {
        throw new Error(`${TAG} has moved to ${sha}, but this run has built ${built}`);
      }
      tag = await this.#call<Tag>("GET", `git/tags/${sha}`);
    }
  }

  async versions(): Promise<string[]> {
    const published = (await this.#releases()).filter(({ draft }) => !draft);
    return published.map(({ tag_name }) => tag_name.replace(/^v/, ""));
  }

  async isUploaded(): Promise<boolean> {
    const release = await this.#release();
    if (release === undefined) return false;
    const missing = new Set(this.#sums.keys());
    const headers = { authorization: this.#authorization, accept: BYTES };
    for (const asset of (await this.#assets(release)).filter(isComplete)) {
      const response = await request(asset.url ?? asset.browser_download_url, { headers });
      const sum = sha256(Buffer.from(await response.arrayBuffer()));
      if (sum !== this.#sums.get(asset.name)) throw conflict(`${asset.name} of ${this.name}`);
      missing.delete(asset.name);
    }
    return missing.size === 0;
  }

  async upload(): Promise<void> {
    const release = (await this.#release()) ?? (await this.#createDraft());
    const assets = await this.#assets(release);
    const headers = { authorization: this.#authorization, "content-type": BYTES };
    for (const name of this.#sums.keys()) {
      const asset = assets.find((one) => one.name === name);
      if (asset !== undefined && isComplete(asset)) continue;
      if (asset !== undefined) await this.#call("DELETE", `releases/assets/${asset.id}`);
      const url = `${release.upload_url.split("{")[0]}?name=${name}`;
      await request(url, {
        method: "POST",
        headers,
        body: await openAsBlob(join(this.#dir, name)),
      });
    }
  }

  async isAnnounced({ isLatest }: Plan): Promise<boolean> {
    if ((await this.#release())?.draft !== false) return false;
    return !isLatest || (await this.#call<Release>("GET", "releases/latest")).tag_name === TAG;
  }

  async announce({ isLatest }: Plan): Promise<void> {
    const { id } = (await this.#release())!;
    // Without `make_latest`, GitHub takes the release that was published last.
    const change = { tag_name: TAG, draft: false, make_latest: String(isLatest) };
    await this.#call("PATCH", `releases/${id}`, change);
  }

  #createDraft(): Promise<Release> {
    const draft = { tag_name: TAG, name: TAG, body: this.#notes, draft: true };
    return this.#call("POST", "releases", { ...draft, prerelease: !isStable(QUORD_VERSION) });
  }

  /** GitHub finds no draft by its tag, so this searches the list. */
  async #release(): Promise<Release | undefined> {
    const found = (await this.#releases()).filter(({ tag_name }) => tag_name === TAG);
    if (found.length > 1) throw new Error(`${TAG} has several releases; delete the extra drafts`);
    return found[0];
  }

  async #releases(): Promise<Release[]> {
    const releases: Release[] = [];
    for (let page = 1; ; page++) {
      const more = await this.#call<Release[]>("GET", `releases?page=${page}`);
      if (more.length === 0) return releases;
      releases.push(...more);
    }
  }

  /** Leaves out files that somebody has added, such as a signature. */
  async #assets({ id }: Release): Promise<Asset[]> {
    const assets = await this.#call<Asset[]>("GET", `releases/${id}/assets?per_page=100`);
    return assets.filter(({ name }) => this.#sums.has(name));
  }

  async #call<T>(method: string, path: string, value?: object): Promise<T> {
    const headers = { authorization: this.#authorization, "content-type": "application/json" };
    const body = JSON.stringify(value);
    const response = await request(`${this.#api}/${path}`, { method, headers, body });
    return (response.status === 204 ? undefined : await response.json()) as T;
  }
}

const isComplete = ({ state = "uploaded" }: Asset): boolean => state === "uploaded";

/** The manual cannot know these names, so the page of the release gives them. */
function notesOf({ source, image, chart }: Names): string {
  return [
    `Read the [changelog](${source}/blob/${TAG}/CHANGELOG.md) before you upgrade.`,
    `[Installing quord](${source}/blob/${TAG}/docs/guides/install.md) explains the files below.`,
    "",
    "```sh",
    `docker pull ${image}:${TAG}`,
    `helm install store oci://${chart} --version ${QUORD_VERSION}`,
    `npm install --global ${installSpec(NPM_NAME, QUORD_VERSION)}`,
    "```",
  ].join("\n");
}
