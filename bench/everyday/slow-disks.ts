/** Slows volumes down. All have the same limits, and each has its own budget. */
import { renameSync, writeFileSync } from "node:fs";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { endWithUs, freshDir } from "../../test/lib/processes.ts";
import type { Limits } from "./throttle.ts";
import type { Volume } from "./volume.ts";

const SERVER = join(import.meta.dirname, "slow-file.ts");

export class SlowDisks {
  readonly #limitsPath: string = join(freshDir(), "limits");

  constructor() {
    this.limit({});
  }

  /** Takes a volume that is not mounted yet. Its server ends when the volume is removed. */
  async add({ image }: Volume): Promise<void> {
    const server = spawn(process.execPath, [SERVER, image, this.#limitsPath], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    endWithUs(server);
    const [said] = await Promise.race([once(server.stdout, "data"), once(server, "exit")]);
    if (`${said}` !== "mounted\n") throw new Error("the FUSE server has not started");
  }

  limit(limits: Limits): void {
    writeFileSync(`${this.#limitsPath}.new`, JSON.stringify(limits));
    renameSync(`${this.#limitsPath}.new`, this.#limitsPath);
  }
}
