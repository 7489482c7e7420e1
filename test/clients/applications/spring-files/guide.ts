/** Takes commands and settings from the guide to Spring, so that the checks run what it says. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { ROOT } from "../../../lib/binaries.ts";
import { freshDir } from "../../../lib/processes.ts";
import { blocksOf, quoted } from "../../../packaging/package/readme.ts";
import { outputOf, type SecureCluster } from "../secure-cluster.ts";

/** The first block of the guide that contains a text. */
export function springGuideBlock(text: string): string {
  const blocks = blocksOf(join(ROOT, "docs/guides/spring.md"));
  const block = blocks.find(({ code }) => code.includes(text));
  assert.ok(block, `the guide has no block with ${text}`);
  return block.code;
}

/** Makes Java's key store with a new certificate for `user`, and returns Java's options for it. */
export async function keyStoreOptions(cluster: SecureCluster, user: string): Promise<string[]> {
  await cluster.issue(`--client=${user}`);
  const folder = freshDir();
  const commands = springGuideBlock("openssl pkcs12").replaceAll("certs/shop.", `certs/${user}.`);
  const prelude = `cd ${quoted(folder)}; ln -s ${quoted(cluster.certs)} certs`;
  await outputOf("bash", ["-ec", `${prelude}\n${commands}`]);
  const options = springGuideBlock("-Djavax.net.ssl").match(/-Djavax\S+/g)!;
  return options.map((option) => option.replace("shop.p12", join(folder, "shop.p12")));
}
