/** Puts the real uploader and client of S3 in front of the simulated store, without a network. */
import { Readable } from "node:stream";
import { textToBytes } from "../../../../src/common/base/index.ts";
import type { Chunks } from "../../../../src/storage/object-store/index.ts";
import {
  RETRY_POLICY,
  S3Client,
  type S3Request,
  type S3Response,
} from "../../../../src/storage/object-store/s3-client.ts";
import { s3Settings } from "../../../../src/storage/object-store/s3-settings.ts";
import { S3Uploader } from "../../../../src/storage/object-store/s3-upload.ts";
import { KEYS } from "../../../../src/storage/object-store/testkit.ts";
import { Store } from "./store.ts";

const PAGE = "<html><body>Please sign in</body></html>";
/** No request leaves the process, because `send` is replaced. */
const SETTINGS = s3Settings("s3://b", {
  flags: { "s3-endpoint": "http://127.0.0.1:1" },
  env: KEYS,
});

const answer = (text: string, etag = ""): S3Response => ({
  status: 200,
  headers: { etag },
  body: Readable.from([textToBytes(text)]),
});

/** Adds the modes `dropping` and `proxied`, whose answers the client must not believe. */
export class S3Front extends Store {
  readonly #client = Object.assign(new S3Client(SETTINGS, { ...RETRY_POLICY, tries: 1 }), {
    send: (request: S3Request) => this.#serve(request),
  });
  readonly #uploader = new S3Uploader(this.#client, {});

  override put(name: string, body: Chunks): Promise<void> {
    const object = { what: `cannot write ${name}`, key: name, signal: undefined };
    const [read, size] = [() => this.get(name), () => this.sizeOf(name)];
    return this.#uploader.put({ object, read, size }, body);
  }

  /** A deletion has no proof but its answer. */
  override async delete(names: readonly string[]): Promise<void> {
    const body = { bytes: textToBytes(JSON.stringify(names)) } as NonNullable<S3Request["body"]>;
    await this.#client.call({ what: "cannot delete", method: "POST", body, signal: undefined });
  }

  async #serve({ method, key, body }: S3Request): Promise<S3Response> {
    if (method === "POST") {
      if (this.mode === "proxied") return answer(PAGE);
      await super.delete(JSON.parse(Buffer.from(body!.bytes).toString()));
      return answer("<DeleteResult/>");
    }
    if (this.mode === "dropping") return answer("");
    await super.put(key!, Readable.from([body!.bytes]));
    return answer("", body!.md5.toString("hex"));
  }
}
