/** A real S3 server: SeaweedFS from conda-forge, on loopback, with keys and without telemetry. */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { AwsClient } from "aws4fetch";
import { EXIT_SKIPPED } from "../../lib/binaries.ts";
import { condaProgram } from "../../lib/conda.ts";
import { Daemon, freshFile } from "../../lib/daemon.ts";
import { freePort, freshDir } from "../../lib/processes.ts";

export const KEYS = { accessKeyId: "quord-test", secretAccessKey: "quord/test+secret" };

export interface S3Server {
  /** A destination is `s3://backups/prefix`. */
  readonly bucket: string;
  readonly port: number;
  /** The endpoint, the region and the keys, as variables. */
  readonly env: Readonly<Record<string, string>>;
  readonly daemon: Daemon;
  /** A signed request for `bucket/key?query`. */
  fetch(path: string, init?: RequestInit): Promise<Response>;
}

/**
 * The path of the program; without it the command prints "skipped" and ends. Call this before
 * `runWithin` of machine.ts: the first call installs the program, which needs the network.
 */
export function needS3Server(): string {
  const weed = condaProgram({ spec: "seaweedfs=4.18", folder: "seaweedfs", program: "weed" });
  if (weed !== undefined) return weed;
  console.log("skipped: micromamba cannot install seaweedfs");
  process.exit(EXIT_SKIPPED);
}

/** Resolves when the bucket takes objects. The server keeps their bytes in `volumes`. */
export async function startS3Server(volumes = freshDir(), flags: string[] = []): Promise<S3Server> {
  const dir = freshDir();
  const credentials = [{ accessKey: KEYS.accessKeyId, secretKey: KEYS.secretAccessKey }];
  const identities = [{ name: "quord", credentials, actions: ["Admin"] }];
  const port = await freePort();
  const ports = ["-s3.port.iceberg=0"];
  for (const part of ["master", "volume", "filer", "s3"]) {
    const [http, grpc] = [part === "s3" ? port : await freePort(), await freePort()];
    ports.push(`-${part}.port=${http}`, `-${part}.port.grpc=${grpc}`);
    // No flag changes the paths of these sockets, and the server does not remove them.
    process.once("exit", () => rmSync(`/tmp/seaweedfs-${part}-grpc-${grpc}.sock`, { force: true }));
  }
  const daemon = new Daemon(needS3Server(), [
    `-logdir=${dir}`,
    ..."server -s3 -ip=127.0.0.1 -ip.bind=127.0.0.1 -s3.ip.bind=127.0.0.1".split(" "),
    ..."-master.telemetry=false -master.peers=none -master.volumeSizeLimitMB=1024".split(" "),
    ..."-volume.max=32 -volume.minFreeSpace=0 -volume.preStopSeconds=0".split(" "),
    `-dir=${volumes}`,
    `-master.dir=${dir}`,
    `-filer.localSocket=${join(dir, "filer.sock")}`,
    `-s3.localSocket=${join(dir, "s3.sock")}`,
    `-s3.config=${freshFile("s3.json", JSON.stringify({ identities }))}`,
    ...ports,
    ...flags,
  ]);
  const [endpoint, bucket, region] = [`http://127.0.0.1:${port}`, "backups", "us-east-1"];
  const client = new AwsClient({ ...KEYS, service: "s3", region, retries: 0 });
  const fetch: S3Server["fetch"] = (path, init) => client.fetch(`${endpoint}/${path}`, init);
  const puts = (path: string, body: string): Promise<boolean> =>
    fetch(path, { method: "PUT", body }).then(
      ({ ok, status }) => ok || status === 409,
      () => false,
    );
  await daemon.until(
    async () => (await puts(bucket, "")) && (await puts(`${bucket}/ready`, "yes")),
  );
  const env = {
    AWS_ENDPOINT_URL: endpoint,
    AWS_REGION: region,
    AWS_ACCESS_KEY_ID: KEYS.accessKeyId,
    AWS_SECRET_ACCESS_KEY: KEYS.secretAccessKey,
  };
  return { bucket, port, env, daemon, fetch };
}
