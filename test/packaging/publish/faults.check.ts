/**
 * Refusals, failures halfway, and `latest`. The tests continue each other. They need many versions,
 * so the files for the platforms are small stand-ins; `install.check.ts` has the real ones.
 */
import assert from "node:assert/strict";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { NPM_NAME } from "../../../tools/publish/npm-name.ts";
import { freshDir } from "../../lib/processes.ts";
import { needHelm } from "../deploy/helm.ts";
import { Checkout } from "./checkout.ts";
import { CHART, type Environment, IMAGE, OWNER, Registries, REPOSITORY } from "./registries.ts";

const registries = await Registries.start();
after(() => registries.stop());

/** Each call gives other bytes, as a real build does. */
async function build(version: string): Promise<Checkout> {
  const built = freshDir();
  registries.sh(`name=${built}/quord-v${version}
    for arch in amd64 arm64; do
      umoci init --layout $arch
      umoci new --image $arch:it
      echo $arch > file
      umoci insert --image $arch:it file /file
      tar -C $arch -cf $name-linux-$arch.oci.tar .
      for kind in cdx.json deb tar.xz; do echo $name > $name-linux-$arch.$kind; done
    done
    for kind in cdx.json tar.xz; do echo $name > $name-darwin-arm64.$kind; done
    cd ${built}; sha256sum quord-* > SHA256SUMS`);
  const checkout = new Checkout(registries, version);
  rmSync(join(checkout.root, "dist"), { recursive: true });
  await checkout.pack(built);
  return checkout;
}

/** The ids change if something is replaced. */
async function stored(): Promise<object> {
  const files = (await registries.releases()).map(({ assets }) => assets.map(({ id }) => id));
  const packages = await (await registries.forge("GET", `packages/${OWNER}`)).json();
  const oci = (packages as { id: number }[]).map(({ id }) => id);
  return { files, oci, npm: await registries.npmTags() };
}

async function refuses(checkout: Checkout, message: RegExp, changes?: Environment): Promise<void> {
  const before = await stored();
  await assert.rejects(checkout.upload(changes), message);
  assert.deepEqual(await stored(), before);
}

/** The versions of the image, the chart and the npm package for a user who names none. */
function latest(): string[] {
  const { annotations } = JSON.parse(registries.sh(`skopeo inspect --raw docker://${IMAGE}`));
  return [
    annotations["org.opencontainers.image.version"],
    /^version: (.*)/m.exec(registries.sh(`${needHelm()} show chart oci://${CHART}`))![1],
    registries.sh(`npm view ${NPM_NAME} version`),
  ];
}

const first = await build("90.9.0");
const candidate = await build("90.11.0-rc.1");

test("a tag that is missing, has moved, or differs from the version, is refused", async () => {
  await refuses(first, /tags\/v90.9.0: 404/);
  await registries.forge("POST", `repos/${REPOSITORY}/tags`, { tag_name: "v90.9.0-rc.1" });
  await refuses(first, /has no tag v90.9.0/);
  await first.pushTag("annotated");
  await refuses(first, /v90.9.0 has moved/, { GITHUB_SHA: "a".repeat(40) });
  for (const GITHUB_REF of ["refs/tags/v90.9.0-rc.1", "refs/heads/v90.9.0"]) {
    await refuses(first, /is not this version's tag/, { GITHUB_REF });
  }
});

test("a changed file, and checksums of too few or too many files, are refused", async () => {
  const table: readonly [file: string, change: (text: string) => string, message: RegExp][] = [
    ["quord-v90.9.0-linux-arm64.deb", (text) => `${text}x`, /deb differs from its checksum/],
    ["quord-v90.9.0-chart.tgz", () => "", /tgz differs from its checksum/],
    ["SHA256SUMS", (text) => text.slice(text.indexOf("\n") + 1), /lacks quord-v90.9.0-darwin/],
    ["SHA256SUMS", (text) => text + text.replaceAll("90.9", "90.8"), /unexpected line/],
    ["../CHANGELOG.md", (text) => `## Unreleased\n${text}`, /begins with "Unreleased"/],
  ];
  for (const [file, change, message] of table) {
    const path = join(first.release, file);
    const bytes = readFileSync(path);
    writeFileSync(path, change(bytes.toString()));
    await refuses(first, message);
    writeFileSync(path, bytes);
  }
});

test("bad names and logins are refused", async () => {
  await refuses(first, /NPM_REGISTRY is not set/, { NPM_REGISTRY: "" });
  await refuses(first, /must be an https URL/, { NPM_REGISTRY: "http://127.0.0.1:4873" });
  await refuses(first, /ECONNREFUSED/, { GITHUB_API_URL: "https://127.0.0.1:3001" });
  await refuses(first, /are not packed for/, { GITHUB_REPOSITORY: `${OWNER}/other` });
  await refuses(first, /: 401/, { GITHUB_TOKEN: "an-expired-token" });
  await refuses(first, /must be one word/, { GITHUB_TOKEN: "a-token\nof-two-lines" });
  await refuses(first, /NPM_TOKEN is not set/, { NPM_TOKEN: "" });
  await refuses(first, /whoami/, { NPM_TOKEN: "an-expired-token" });
});

test("a prerelease cannot be the first version", async () => {
  await candidate.pushTag();
  await refuses(candidate, /must be stable/);
});

test("a token that may not write the packages, or the page, changes nothing", async () => {
  const { narrowTokens } = registries;
  await refuses(first, /cannot push to/, { GITHUB_TOKEN: narrowTokens.repository });
  await refuses(first, /releases: 403/, { GITHUB_TOKEN: narrowTokens.package });
});

test("the step that checks the rights stores nothing", async () => {
  await assert.rejects(first.rights({ GITHUB_TOKEN: registries.narrowTokens.repository }), /push/);
  await first.rights();
  assert.deepEqual(await stored(), { files: [], oci: [], npm: undefined });
});

test("a login that may not publish on npm leaves a draft, and nothing public", async () => {
  await assert.rejects(first.upload({ NPM_TOKEN: await registries.npmLogin("guest") }), /E403/);
  assert.equal((await registries.releases())[0]!.draft, true);
  assert.deepEqual({ ...(await stored()), files: [] }, { files: [], oci: [], npm: undefined });
});

test("a second run adds only what is missing, and fails while users need a login", async () => {
  const { id, assets } = (await registries.releases())[0]!;
  await registries.forge("DELETE", `repos/${REPOSITORY}/releases/${id}/assets/${assets[3]!.id}`);
  await registries.forge("PATCH", `orgs/${OWNER}`, { visibility: "private" });
  await assert.rejects(first.upload(), /cannot be read without a login/);
  const release = (await registries.releases())[0]!;
  const added = release.assets.filter((asset) => !assets.some((old) => old.id === asset.id));
  assert.deepEqual([release.draft, ...added.map(({ name }) => name)], [true, assets[3]!.name]);
});

test("a third run finishes the release, and a fourth changes nothing", async () => {
  await registries.forge("PATCH", `orgs/${OWNER}`, { visibility: "public" });
  const { Tags } = JSON.parse(registries.sh(`skopeo list-tags docker://${IMAGE}`));
  assert.deepEqual(Tags, ["v90.9.0"], "the image of an unfinished release has no latest");
  assert.doesNotMatch(await first.upload(), /uploading/);
  assert.equal((await registries.releases())[0]!.draft, false);
  assert.deepEqual(latest(), ["90.9.0", "90.9.0", "90.9.0"]);
  const before = await stored();
  await first.upload();
  assert.deepEqual(await stored(), before);
});

test("latest follows a higher version, but no prerelease, backport or repeated run", async () => {
  await candidate.upload();
  assert.deepEqual(latest(), ["90.9.0", "90.9.0", "90.9.0"]);
  for (const version of ["90.10.0", "90.9.1"]) {
    const checkout = await build(version);
    await checkout.pushTag();
    await checkout.upload();
  }
  await first.upload();
  assert.deepEqual(latest(), ["90.10.0", "90.10.0", "90.10.0"]);
  const tags = { latest: "90.10.0", next: "90.11.0-rc.1", backport: "90.9.1" };
  assert.deepEqual(await registries.npmTags(), tags);
  for (const { tag_name, prerelease } of await registries.releases()) {
    assert.equal(prerelease, tag_name === "v90.11.0-rc.1");
  }
});

test("a second build of a version is refused while any place has the first", async () => {
  const second = await build("90.9.0");
  await refuses(second, /tag\/v90.9.0 exists with other bytes/);
  await registries.forge("DELETE", `repos/${REPOSITORY}/releases/tags/v90.9.0`);
  await refuses(second, /quord@90.9.0 exists with other bytes/);
  // npm never frees a version, so the second build takes the package of the first.
  registries.sh(`cp ${first.release}/*-npm.tgz .; sha256sum quord-* > SHA256SUMS`, second.release);
  await refuses(second, /store:v90.9.0 exists with other bytes/);
  await registries.forge("DELETE", `packages/${OWNER}/container/store/v90.9.0`);
  await refuses(second, /charts\/quord:90.9.0 exists with other bytes/);
});
