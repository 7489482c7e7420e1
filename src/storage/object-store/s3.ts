import { createHash } from "node:crypto";
import { allocBytes, readableText, textToBytes } from "../../common/base/index.ts";
import { ByteStream, type Chunks } from "./byte-stream.ts";
import { PATIENCE, S3Client, S3Error, type S3Request } from "./s3-client.ts";
import type { S3Settings } from "./s3-settings.ts";
import { type ObjectStore, type StoredObject, StoreError } from "./store.ts";
import { element, elementsOf, textOf } from "./xml.ts";

/** One part is in memory at a time. All have one size, which Cloudflare's R2 demands. */
const PART_BYTES = 8 * 1024 * 1024;
/** S3's limits. */
const PARTS_MAX = 10_000;
const DELETES_MAX = 1000;

/** Objects in a bucket. Uses no conditional write and no newer checksum: many servers lack them. */
export class S3Store implements ObjectStore {
  readonly url: string;
  readonly #prefix: string;
  readonly #client: S3Client;

  constructor(settings: S3Settings, patience = PATIENCE) {
    this.url = settings.url;
    this.#prefix = settings.prefix;
    this.#client = new S3Client(settings, patience);
  }

  async put(name: string, body: Chunks, signal?: AbortSignal): Promise<void> {
    const object = { what: `cannot write ${this.url}/${name}`, key: this.#prefix + name, signal };
    const stream = new ByteStream(body);
    try {
      const first = await stream.take(PART_BYTES);
      if (await stream.isOver()) await this.#client.call({ ...object, method: "PUT", body: first });
      else await this.#putInParts(object, first, stream);
    } finally {
      await stream.close();
    }
  }

  async #putInParts(object: Subject, first: Uint8Array, rest: ByteStream): Promise<void> {
    const begun = await this.#client.call({ ...object, method: "POST", query: { uploads: "" } });
    const uploadId = textOf(expect(begun.xml, "InitiateMultipartUploadResult", object), "UploadId");
    try {
      const parts: string[] = [];
      // Chunks that waited for their request would grow old, and be collected only much later.
      const buffer = allocBytes(PART_BYTES);
      for (let body = first; body.length > 0; body = await rest.fill(buffer)) {
        if (parts.length === PARTS_MAX) {
          throw new StoreError("refused", `${object.what}: it has more than ${PARTS_MAX} parts`);
        }
        const query = { partNumber: String(parts.length + 1), uploadId };
        const { etag } = await this.#client.call({ ...object, method: "PUT", query, body });
        parts.push(
          `<Part>${element("PartNumber", query.partNumber)}${element("ETag", etag)}</Part>`,
        );
      }
      const list = `<CompleteMultipartUpload>${parts.join("")}</CompleteMultipartUpload>`;
      const end = { ...object, query: { uploadId }, body: textToBytes(list) };
      const { xml } = await this.#client.call({ ...end, method: "POST" });
      expect(xml, "CompleteMultipartUploadResult", object);
    } catch (error) {
      // The parts cost money until they are removed. If this one try fails, `sweep` finds them.
      const abort = { ...object, query: { uploadId }, signal: undefined };
      await this.#client.call({ ...abort, method: "DELETE", isOnce: true }).catch(() => {});
      throw error;
    }
  }

  /** Goes on where a broken answer ended. */
  async *get(name: string, signal?: AbortSignal): Chunks {
    const object = { what: `cannot read ${this.url}/${name}`, key: this.#prefix + name, signal };
    let offset = 0;
    for (let tries = 1; ; tries++) {
      try {
        const headers = offset > 0 ? { range: `bytes=${offset}-` } : {};
        const { status, body } = await this.#client.send({ ...object, method: "GET", headers });
        // A server that ignores the range begins at the first byte again.
        let at = status === 206 ? offset : 0;
        for await (const chunk of body) {
          at += chunk.length;
          if (at <= offset) continue;
          yield chunk.subarray(offset - at);
          [offset, tries] = [at, 1];
        }
        return;
      } catch (error) {
        if (error instanceof S3Error && error.problem === "missing") {
          throw new StoreError("missing", `${this.url}/${name} is missing`);
        }
        await this.#client.pauseOrThrow(error, tries, signal);
      }
    }
  }

  /** The answer to HEAD would not tell S3 from a proxy's page, nor a lost object from a lost bucket. */
  async sizeOf(name: string, signal?: AbortSignal): Promise<number | undefined> {
    for await (const one of this.list(name, signal)) if (one.name === name) return one.bytes;
    return undefined;
  }

  async *list(prefix: string, signal?: AbortSignal): AsyncIterable<StoredObject> {
    const bucket = { what: `cannot list ${this.url}`, signal };
    const query = { "list-type": "2", prefix: this.#prefix + prefix };
    const cursors = { "continuation-token": "NextContinuationToken" };
    for await (const page of this.#pages({ ...bucket, query }, "ListBucketResult", cursors)) {
      for (const entry of elementsOf(page, "Contents")) {
        const name = textOf(entry, "Key").slice(this.#prefix.length);
        yield { name, bytes: Number(textOf(entry, "Size")) };
      }
    }
  }

  async delete(names: readonly string[], signal?: AbortSignal): Promise<void> {
    const bucket = { what: `cannot delete in ${this.url}`, signal };
    for (let at = 0; at < names.length; at += DELETES_MAX) {
      const keys = names.slice(at, at + DELETES_MAX).map((name) => this.#prefix + name);
      try {
        await this.#deleteAtOnce(bucket, keys);
      } catch (error) {
        // Not every server deletes in batches.
        if (!(error instanceof S3Error && /^(NotImplemented|501)$/.test(error.code))) throw error;
        for (const key of keys) await this.#remove({ ...bucket, key });
      }
    }
  }

  async #deleteAtOnce(bucket: Subject, keys: readonly string[]): Promise<void> {
    const objects = keys.map((key) => `<Object>${element("Key", key)}</Object>`).join("");
    const list = textToBytes(`<Delete><Quiet>true</Quiet>${objects}</Delete>`);
    const headers = { "content-md5": createHash("md5").update(list).digest("base64") };
    const request = { ...bucket, query: { delete: "" }, headers, body: list };
    const { xml } = await this.#client.call({ ...request, method: "POST" });
    const failed = elementsOf(xml, "Error").find((one) => textOf(one, "Code") !== "NoSuchKey");
    if (failed === undefined) return;
    const cause = ["Key", "Code", "Message"].map((name) => textOf(failed, name)).join(": ");
    throw new StoreError("refused", `${bucket.what}: ${readableText(cause)}`);
  }

  async sweep(prefix: string, beforeMs: number, signal?: AbortSignal): Promise<void> {
    const bucket = { what: `cannot remove unfinished uploads in ${this.url}`, signal };
    const query = { uploads: "", prefix: this.#prefix + prefix };
    const cursors = { "key-marker": "NextKeyMarker", "upload-id-marker": "NextUploadIdMarker" };
    const pages = this.#pages({ ...bucket, query }, "ListMultipartUploadsResult", cursors);
    for await (const page of pages) {
      for (const upload of elementsOf(page, "Upload")) {
        const [key, uploadId] = [textOf(upload, "Key"), textOf(upload, "UploadId")];
        if (!key.startsWith(query.prefix)) continue;
        const subject = { ...bucket, key, query: { uploadId } };
        const begun = textOf(upload, "Initiated") || (await this.#dateOfFirstPart(subject));
        if (Date.parse(begun) < beforeMs) await this.#remove(subject);
      }
    }
  }

  /** SeaweedFS lists uploads without their dates. Empty for an upload without a part. */
  async #dateOfFirstPart(upload: Subject): Promise<string> {
    const answer = await this.#client.call({ ...upload, method: "GET" }).catch(unlessGone);
    return textOf(answer?.xml ?? "", "LastModified");
  }

  async #remove(subject: Subject): Promise<void> {
    await this.#client.call({ ...subject, method: "DELETE" }).catch(unlessGone);
  }

  /** `cursors` has the parameters that ask for the next page, and the elements with their values. */
  async *#pages(
    subject: Subject,
    root: string,
    cursors: Readonly<Record<string, string>>,
  ): AsyncIterable<string> {
    const seen = new Set([""]);
    for (let query = subject.query; ; ) {
      const { xml } = await this.#client.call({ ...subject, method: "GET", query: query ?? {} });
      yield expect(xml, root, subject);
      if (textOf(xml, "IsTruncated") !== "true") return;
      const next = Object.entries(cursors).map(([name, from]) => [name, textOf(xml, from)]);
      const position = next.map(([, value]) => value).join("");
      if (seen.has(position)) {
        throw new StoreError("refused", `${subject.what}: the server's list does not advance`);
      }
      seen.add(position);
      query = { ...subject.query, ...Object.fromEntries(next) };
    }
  }
}

type Subject = Omit<S3Request, "method">;

/** Throws the error, unless another process was faster with the removal. */
function unlessGone(error: unknown): undefined {
  if (!(error instanceof S3Error && /^NoSuch(Key|Upload)$/.test(error.code))) throw error;
}

/** The page of a proxy, or half a list, must not pass for an empty bucket. */
function expect(xml: string, root: string, { what }: Subject): string {
  if (xml.includes(`</${root}>`)) return xml;
  throw new StoreError("unavailable", `${what}: the answer is not S3's ${root}`);
}
