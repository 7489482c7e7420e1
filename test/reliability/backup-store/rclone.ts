/** A second real S3 server: `rclone serve s3` from conda-forge, on loopback, with keys. */
import { mkdirSync } from "node:fs";
import { skip } from "../../lib/cluster/command.ts";
import { condaProgram } from "../../lib/conda.ts";
import { Daemon, freshFile } from "../../lib/daemon.ts";
import { freePort, freshDir } from "../../lib/processes.ts";
import { KEYS } from "./s3-server.ts";

/** Like `needS3Server`, for rclone. */
export function needRclone(): string {
  return (
    condaProgram({ spec: "rclone=1.73.3", folder: "rclone", program: "rclone" }) ??
    skip("micromamba cannot install rclone")
  );
}

/** Resolves when the server answers. It has the keys and the bucket of `startS3Server`. */
export async function startRclone(): Promise<{ readonly port: number; readonly daemon: Daemon }> {
  const [dir, port] = [freshDir(), await freePort()];
  mkdirSync(`${dir}/backups`);
  const daemon = new Daemon(needRclone(), [
    "serve",
    "s3",
    dir,
    `--addr=127.0.0.1:${port}`,
    `--auth-key=${KEYS.accessKeyId},${KEYS.secretAccessKey}`,
    `--config=${freshFile("rclone.conf", "")}`,
    `--cache-dir=${freshDir()}`,
  ]);
  await daemon.until(() => fetch(`http://127.0.0.1:${port}`).catch(() => false));
  return { port, daemon };
}
