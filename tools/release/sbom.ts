/** The software bill of materials (SBOM): the components in the executables, in CycloneDX 1.6. */
import { QUORD_VERSION } from "../../src/common/command-line/version.ts";
import { BUNDLED_FILE, type BundledPackage } from "../bundled.ts";
import { ownFile } from "./system.ts";

/** Returns the JSON text. It has no time and no serial number, so every build writes the same. */
export function sbomText(nodeVersion: string): string {
  const packages: BundledPackage[] = JSON.parse(ownFile(`../../${BUNDLED_FILE}`).toString());
  const components = [nodeComponent(nodeVersion), ...packages.map(npmComponent)];
  const quord = {
    type: "application",
    "bom-ref": "quord",
    name: "quord",
    version: QUORD_VERSION,
    licenses: [{ expression: "Apache-2.0" }],
  };
  const bom = {
    bomFormat: "CycloneDX",
    specVersion: "1.6",
    version: 1,
    metadata: { component: quord },
    components,
    dependencies: [{ ref: "quord", dependsOn: components.map((one) => one["bom-ref"]) }],
  };
  return `${JSON.stringify(bom, undefined, 2)}\n`;
}

interface Component {
  readonly type: "application" | "library";
  readonly "bom-ref": string;
  readonly name: string;
  readonly version: string;
  readonly licenses: readonly { readonly expression: string }[];
  /** The package URL, by which scanners find the advisories for a package. */
  readonly purl: string;
  /** The name in the National Vulnerability Database, for a component of no package registry. */
  readonly cpe?: string;
}

function nodeComponent(version: string): Component {
  const purl = `pkg:generic/node@${version}`;
  const cpe = `cpe:2.3:a:nodejs:node.js:${version}:*:*:*:*:*:*:*`;
  const licenses = [{ expression: "MIT" }];
  return { type: "application", "bom-ref": purl, name: "node", version, licenses, purl, cpe };
}

function npmComponent({ name, version, license }: BundledPackage): Component {
  const purl = `pkg:npm/${name.replace("@", "%40")}@${version}`;
  const licenses = [{ expression: license }];
  return { type: "library", "bom-ref": purl, name, version, licenses, purl };
}
