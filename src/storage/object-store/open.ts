import { fileURLToPath } from "node:url";
import { quoteText } from "../../common/base/index.ts";
import { boolFlag, type FlagValues, stringFlag } from "../../common/command-line/index.ts";
import { FolderStore } from "./folder.ts";
import { s3Settings } from "./s3-settings.ts";
import { S3Store } from "./s3.ts";
import { type ObjectStore, StoreError } from "./store.ts";

/** The flags of every command that opens a store. Secrets have none: `ps` would show them. */
export const STORE_FLAGS = {
  "s3-endpoint": stringFlag(
    "URL of an S3 server other than Amazon's (or AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL)",
  ),
  "s3-region": stringFlag("region of the bucket (or AWS_REGION; us-east-1 without both)"),
  "s3-credentials-file": stringFlag(
    "file with the S3 keys, read again for each request (or AWS_ACCESS_KEY_ID, " +
      "AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN)",
  ),
  "s3-cacert": stringFlag("verify the S3 server with this CA bundle (or AWS_CA_BUNDLE)"),
  "s3-virtual-host": boolFlag("put the bucket before the endpoint's host, not into the path"),
};

export interface StoreOptions {
  readonly flags: Partial<FlagValues<typeof STORE_FLAGS>>;
  readonly env: Readonly<Record<string, string | undefined>>;
}

/**
 * Opens a path, `file:///path` or `s3://bucket/prefix`, without a request. Throws a `StoreError`
 * for settings that cannot work.
 */
export function openStore(url: string, options: StoreOptions): ObjectStore {
  const scheme = /^([a-z][a-z\d+]*):\//i.exec(url)?.[1]?.toLowerCase();
  if (scheme === undefined && url !== "") return new FolderStore(url);
  if (scheme === "s3") return new S3Store(s3Settings(url, options));
  if (scheme === "file" && URL.parse(url)?.host === "") return new FolderStore(fileURLToPath(url));
  const forms = "a path, file:///path or s3://bucket/prefix";
  throw new StoreError("refused", `the destination ${quoteText(url)} is not ${forms}`);
}
