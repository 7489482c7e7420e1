/** Traefik needs no reload: it watches its folder, and loads each `*.yml` in it and below it. */
import assert from "node:assert/strict";
import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { needTraefik } from "../../../lib/conda.ts";
import { Daemon } from "../../../lib/daemon.ts";
import { assertTree, readCheckout } from "../../../lib/clients/trees.ts";
import { until } from "../../../lib/until.ts";
import { PROBES } from "../programs.ts";
import { assertUndone } from "../scenarios.ts";
import { HUNG_MS } from "../user.ts";
import { type Host, type Layout, MACHINE } from "./host.ts";

export const ROUTES_FILE = "routes.yml";

/** Traefik answers the path `/NAME` itself. */
const route = (name: string): string =>
  `http: {routers: {${name}: {rule: "Path(\`/${name}\`)", service: ping@internal}}}\n`;

/** Refuses the route `admin`, but only when the scenario has removed the file `refusing`. */
const CHECK = `grep -rq admin "$0" || exit 0
[ -e refused ] || touch refused refusing
while [ -e refusing ]; do sleep 0.1; done
exit 1`;

export async function deployRoutes(host: Host, layout: Layout): Promise<void> {
  const { repository } = host;
  const folder = join(host.dir, "etc/dynamic");
  mkdirSync(folder, { recursive: true });
  await using stack = new AsyncDisposableStack();
  const traefik = stack.adopt(startTraefik(folder, host.port), (it) => it.stop("SIGKILL"));
  const serves = async (name: string): Promise<boolean> =>
    (await host.get(`/${name}`))?.ok === true;
  await traefik.until(() => serves("ping"));
  const settings = {
    check: ["sh", "-c", CHECK, host.placeholder],
    healthy: { http: `127.0.0.1:${host.port}/ping`, ...PROBES },
  };
  await host.startAgent(folder, settings, layout(folder));

  for (const name of ["first", "second"]) {
    repository.commit({ [ROUTES_FILE]: route(name) });
    await host.deploy().endsAs("deployed");
    await traefik.until(() => serves(name));
  }

  /** The route of another file shows that Traefik has read its whole folder again. */
  const assertOnlyOldRoutes = async (probe: string): Promise<void> => {
    writeFileSync(join(folder, "probe.yml"), route(probe));
    await traefik.until(() => serves(probe));
    assert.ok(!(await serves("admin")), "Traefik serves the route that check refuses");
    assert.ok(await serves("second"), "Traefik has lost the old route");
    rmSync(join(folder, "probe.yml"));
    assertTree(folder, deployed);
  };
  const deployed = readCheckout(repository.folder);
  repository.commit({ [ROUTES_FILE]: route("admin") });
  const command = host.deploy();
  const refusing = join(host.dir, "refusing");
  stack.defer(() => rmSync(refusing, { force: true }));
  await until(() => existsSync(refusing), HUNG_MS);
  await assertOnlyOldRoutes("during");
  rmSync(refusing);
  await assertUndone(command, MACHINE, /^check/);
  await assertOnlyOldRoutes("after");
}

function startTraefik(folder: string, port: number): Daemon {
  return new Daemon(needTraefik(), [
    `--entryPoints.web.address=127.0.0.1:${port}`,
    "--ping.entryPoint=web",
    `--providers.file.directory=${folder}`,
    "--providers.file.watch=true",
    "--providers.providersThrottleDuration=10ms",
    "--global.checkNewVersion=false",
    "--global.sendAnonymousUsage=false",
  ]);
}
