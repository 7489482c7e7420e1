/** The Compose file, by the commands of docs/guides/kubernetes.md. */
import assert from "node:assert/strict";
import { guideCommands } from "../../lib/manual/commands.ts";
import type { Guest, Part } from "./guest.ts";
import { NEED_IMAGE, NEED_PACKAGE } from "./release.ts";

const GUIDE = guideCommands("docs/guides/kubernetes.md")("Compose", ["up"]);

/** Each member passes its health check, and serves the guide's key on its published port. */
async function assertServing(guest: Guest): Promise<void> {
  await guest.until("[ $(docker ps --quiet --filter health=healthy | wc -l) = 3 ]");
  for (const port of [2379, 22379, 32379]) {
    const flags = `--certs deploy/compose/certs --endpoints https://127.0.0.1:${port}`;
    assert.equal(await guest.sh(`quordctl ${flags} get greeting`), "greeting\nhello");
  }
}

export const COMPOSE: Part = {
  async "the guide's commands start three members with TLS"(guest) {
    await guest.sh(`${NEED_PACKAGE}; ${NEED_IMAGE}`);
    assert.match(await guest.sh(GUIDE.up), /greeting\nhello$/);
    await assertServing(guest);
  },

  async "they come back by themselves after a reboot"(guest) {
    await guest.sh("systemctl enable docker");
    await guest.reboot();
    await assertServing(guest);
    await guest.sh("cd deploy/compose; docker compose down --volumes");
  },
};
