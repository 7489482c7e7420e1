/**
 * Uploads objects to S3, and verifies that the server has them. An ETag that equals the MD5 of the
 * sent bytes is proof enough. After any other answer, the object is downloaded and compared. A
 * server that has passed this comparison is trusted to check the `Content-MD5` of each request, as
 * long as its ETags stay of the same kind. A download for each upload would double the requests.
 */
import { createHash } from "node:crypto";
import { allocBytes, textToBytes } from "../../common/base/index.ts";
import { ByteStream, type Chunks } from "./byte-stream.ts";
import { type Body, bodyOf } from "./s3-body.ts";
import { notFromS3, type S3Client, S3Error, type Subject } from "./s3-client.ts";
import { StoreError } from "./store.ts";
import { element, textOf } from "./xml.ts";

/**
 * The size of a part of a multipart upload; an object up to this size is sent in one request. All
 * parts but the last have exactly this size, as Cloudflare's R2 demands. An upload holds two parts
 * in memory: the first one, and the one that is being sent.
 */
const PART_BYTES = 8 * 1024 * 1024;
/** S3's limit. */
const PARTS_MAX = 10_000;

/** An object to write, and the ways to look at it afterwards. */
export interface Upload {
  readonly object: Subject;
  read(): Chunks;
  size(): Promise<number | undefined>;
}

interface Sent {
  readonly bytes: number;
  readonly md5: Buffer;
}

/**
 * What the ETag of an answer is: the MD5 of the sent bytes, some other text (as from Amazon with
 * KMS encryption), or missing.
 */
type EtagKind = "md5" | "other" | "none";

interface Part extends Sent {
  readonly etag: string;
  readonly kind: EtagKind;
  readonly isProved: boolean;
}

export class S3Uploader {
  readonly #client: S3Client;
  /** The request that begins an object carries these headers. S3 refuses them on a part. */
  readonly #encryption: Readonly<Record<string, string>>;
  /** The kind of ETag in the last answer that was verified, by its MD5 or by a download. */
  #trusted: EtagKind = "md5";

  constructor(client: S3Client, encryption: Readonly<Record<string, string>>) {
    this.#client = client;
    this.#encryption = encryption;
  }

  async put(upload: Upload, chunks: Chunks): Promise<void> {
    const stream = new ByteStream(chunks);
    try {
      const first = await stream.take(PART_BYTES);
      if (await stream.isOver()) await this.#putWhole(upload, first);
      else await this.#putInParts(upload, first, stream);
    } finally {
      await stream.close();
    }
  }

  async #putWhole(upload: Upload, bytes: Uint8Array): Promise<void> {
    const body = await bodyOf(bytes);
    const subject = { ...upload.object, headers: this.#encryption };
    const part = await this.#send(subject, body).catch((error: unknown) => {
      // If the answer to a successful try was lost, a server that forbids overwriting refuses the
      // retry.
      const mayExist =
        error instanceof S3Error && error.isAfterRetry && error.problem === "refused";
      if (!mayExist) throw error;
      return throwUnlessStored(error, upload, [{ bytes: bytes.length, md5: body.md5 }]);
    });
    if (part !== undefined && !part.isProved) await this.#prove(upload, [part]);
  }

  async #putInParts(upload: Upload, first: Uint8Array, rest: ByteStream): Promise<void> {
    const { object } = upload;
    const begin = { ...object, query: { uploads: "" }, headers: this.#encryption };
    const { xml } = await this.#client.call({ ...begin, method: "POST", needsXml: true });
    const query = { uploadId: textOf(xml, "UploadId") };
    if (query.uploadId === "") throw notFromS3(object.what, xml);
    try {
      const parts = await this.#sendParts({ ...object, query }, first, rest);
      await this.#complete(upload, query, parts);
    } catch (error) {
      // The parts cost money until they are removed. If this one try fails, `sweep` finds them.
      const abort = { ...object, query, signal: undefined };
      await this.#client.call({ ...abort, method: "DELETE", isOnce: true }).catch(() => {});
      // NoSuchUpload means that somebody else has aborted this upload. A new upload may succeed, so
      // that error is reported as transient.
      const isGone = error instanceof S3Error && error.code === "NoSuchUpload";
      throw isGone ? new StoreError("unavailable", error.message) : error;
    }
  }

  async #sendParts(subject: Subject, first: Uint8Array, rest: ByteStream): Promise<Part[]> {
    const parts: Part[] = [];
    // Reuse one buffer. Chunks that waited for their request would reach V8's old generation, and
    // be collected only much later.
    const buffer = allocBytes(PART_BYTES);
    for (let bytes = first; bytes.length > 0; bytes = await rest.fill(buffer)) {
      if (parts.length === PARTS_MAX) {
        throw new StoreError("refused", `${subject.what}: it has more than ${PARTS_MAX} parts`);
      }
      const query = { partNumber: String(parts.length + 1), ...subject.query };
      parts.push(await this.#send({ ...subject, query }, await bodyOf(bytes)));
    }
    return parts;
  }

  async #send(subject: Subject, body: Body): Promise<Part> {
    // A bucket with Object Lock takes no upload without this header.
    const headers = { ...subject.headers, "content-md5": body.md5.toString("base64") };
    const answer = await this.#client.call({ ...subject, method: "PUT", headers, body });
    const etag = answer.headers.etag ?? "";
    const isMd5 = etag.toLowerCase().includes(body.md5.toString("hex"));
    const kind = isMd5 ? "md5" : etag === "" ? "none" : "other";
    if (isMd5) this.#trusted = kind;
    const isProved = kind === this.#trusted;
    return { bytes: body.bytes.length, md5: body.md5, etag, kind, isProved };
  }

  async #complete(upload: Upload, query: { uploadId: string }, parts: Part[]): Promise<void> {
    const end = { ...upload.object, query, body: await listOf(parts) };
    try {
      await this.#client.call({ ...end, method: "POST", needsXml: true });
    } catch (error) {
      if (!(error instanceof S3Error)) throw error;
      // If the answer to an earlier try was lost, the object exists, and its upload no longer does.
      return throwUnlessStored(error, upload, parts);
    }
    // Servers compute the ETag of a multipart object in different ways, so only the size is
    // checked.
    const bytes = parts.reduce((sum, part) => sum + part.bytes, 0);
    const isProved = parts.every((part) => part.isProved) && (await upload.size()) === bytes;
    if (!isProved) await this.#prove(upload, parts);
  }

  /**
   * Downloads the object, and throws a `StoreError` unless it has the bytes that were sent. After a
   * success, the kind of ETag that the server gave is trusted.
   */
  async #prove({ object, read }: Upload, parts: readonly Part[]): Promise<void> {
    const unproved = (why: string): StoreError =>
      new StoreError("unavailable", `${object.what}: the server confirmed the upload, but ${why}`);
    const isSame = await consistsOf(read(), parts).catch((error: unknown) => {
      const isMissing = error instanceof StoreError && error.problem === "missing";
      throw isMissing ? unproved("does not have the object") : error;
    });
    if (!isSame) throw unproved("has other bytes");
    this.#trusted = parts.at(-1)!.kind;
  }
}

/** Throws `error`, unless a download shows that the object was stored in spite of it. */
async function throwUnlessStored(
  error: S3Error,
  upload: Upload,
  parts: readonly Sent[],
): Promise<void> {
  if (await consistsOf(upload.read(), parts).catch(() => false)) return;
  upload.object.signal?.throwIfAborted();
  throw error;
}

function listOf(parts: readonly Part[]): Promise<Body> {
  const rows = parts.map(
    ({ etag }, i) => `<Part>${element("PartNumber", `${i + 1}`)}${element("ETag", etag)}</Part>`,
  );
  return bodyOf(textToBytes(`<CompleteMultipartUpload>${rows.join("")}</CompleteMultipartUpload>`));
}

async function consistsOf(chunks: Chunks, parts: readonly Sent[]): Promise<boolean> {
  const stream = new ByteStream(chunks);
  const buffer = allocBytes(64 * 1024);
  try {
    for (const { bytes, md5 } of parts) {
      const hash = createHash("md5");
      for (let left = bytes; left > 0; left -= buffer.length) {
        hash.update(await stream.fill(buffer.subarray(0, left)));
      }
      if (!hash.digest().equals(md5)) return false;
    }
    return await stream.isOver();
  } finally {
    await stream.close();
  }
}
