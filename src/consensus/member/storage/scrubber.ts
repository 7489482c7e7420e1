import { allocBytes } from "../../../common/base/index.ts";
import type { Db } from "../../../storage/bolt/index.ts";
import type { FullLogger, LogPort, PageFilePort, TextPort, TimePort } from "../ports.ts";
import { PinnedImage } from "./image.ts";

/** 25 MB a second, at which a store of 20 GB takes a quarter of an hour. */
const BYTES_PER_MS = 25_000;
const READ_BYTES = 256 * 1024;
/** The bytes that are read under one pin. A pin for a whole pass would make the file grow. */
const PINNED_BYTES = 16 * READ_BYTES;

export interface ScrubberOptions {
  readonly db: Pick<Db, "pin" | "pins">;
  readonly pageFile: Pick<PageFilePort, "open">;
  readonly log: Pick<LogPort, "check">;
  readonly time: Pick<TimePort, "now" | "sleep">;
  readonly logger: Pick<FullLogger, "info">;
  readonly text: Pick<TextPort, "bytes" | "duration">;
  readonly verifyIntervalMs: number;
  readonly every: (ms: number, work: () => void) => void;
  readonly stopProcess: (error: unknown) => void;
  readonly isStopped: () => boolean;
}

/**
 * Reads the page file and the log slowly, at intervals, until the member stops. Damage in data that
 * nobody reads is thus found while the other members still have good copies. A start checks the
 * same bytes, so the first pass waits, too.
 */
export function startScrubber(options: ScrubberOptions): void {
  const { every, verifyIntervalMs, isStopped, stopProcess } = options;
  let isReading = false;
  every(verifyIntervalMs, () => {
    if (isReading) return;
    isReading = true;
    checkFiles(options).then(
      () => (isReading = false),
      (error: unknown) => {
        // After the stop, reads fail because files are closed.
        if (!isStopped()) stopProcess(error);
      },
    );
  });
}

async function checkFiles(options: ScrubberOptions): Promise<void> {
  const { log, time, logger, text, isStopped } = options;
  const begun = time.now();
  let total = 0;
  for (const steps of [checkPages(options), log.check()]) {
    for await (const bytes of steps) {
      total += bytes;
      await time.sleep(bytes / BYTES_PER_MS);
      if (isStopped()) return;
    }
  }
  const took = text.duration(time.now() - begun);
  logger.info("finished verifying the data files", { read: text.bytes(total), took });
}

/** Yields the bytes that each step has checked. An image checks what it reads. */
async function* checkPages({ db, pageFile, time }: ScrubberOptions): AsyncGenerator<number> {
  const memory = allocBytes(READ_BYTES);
  for (let start = 0; ; start += PINNED_BYTES) {
    // Beside a slow snapshot, each further pin would keep more pages from being reused.
    while (db.pins > 0) {
      await time.sleep(PINNED_BYTES / BYTES_PER_MS);
      yield 0;
    }
    const image = new PinnedImage(db.pin(), pageFile.open()).hold();
    const end = Math.min(start + PINNED_BYTES, image.sizeBytes);
    try {
      for (let at = start; at < end; at += READ_BYTES) {
        await image.read(at, memory.subarray(0, end - at));
      }
    } finally {
      image.close();
    }
    if (end <= start) return;
    yield end - start;
  }
}
