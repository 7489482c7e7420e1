/** `npm run site`: installs the generator, builds the manual as a site, and serves it. */
import { execSync } from "node:child_process";
import { copyFileSync, existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { SITE } from "./pages.ts";
import { serveSite } from "./serve.ts";

const USAGE = `usage: npm run site -- [--build] [--base PATH] [--port PORT]

  --build      only write site/dist, and do not serve it
  --base PATH  the path below which the site is served, such as /quord (default: /)
  --port PORT  the port on 127.0.0.1 (default: 4173)`;

/** Runs `npm ci`, unless the packages were installed from the present lock file. */
function install(): void {
  const lock = join(SITE, "package-lock.json");
  const installed = join(SITE, "node_modules/.installed-lock.json");
  if (existsSync(installed) && readFileSync(installed).equals(readFileSync(lock))) return;
  execSync("npm ci --ignore-scripts", { cwd: SITE, stdio: "inherit" });
  copyFileSync(lock, installed);
}

const { values } = parseArgs({
  options: {
    build: { type: "boolean" },
    base: { type: "string", default: "" },
    port: { type: "string", default: "4173" },
    help: { type: "boolean" },
  },
});

if (values.help) {
  console.log(USAGE);
} else {
  const base = `/${values.base}/`.replaceAll(/\/+/g, "/");
  const dir = join(SITE, "dist");
  install();
  const { buildSite } = await import("./build.ts");
  await buildSite(dir, base);
  if (!values.build) {
    console.log(`The manual is at ${await serveSite(dir, base, Number(values.port))}`);
  }
}
