import { colorsOf, QUORD_VERSION } from "../../../common/command-line/index.ts";
import {
  type Logger,
  openTerminalLogger,
  type ReadableEntry,
  readableLine,
} from "../../../common/observe/index.ts";
import { after, type Timer } from "../../../common/timers/index.ts";
import type { Config } from "../../../server/config/index.ts";
import { typedCommand } from "../typed-command.ts";
import { MemberEvents } from "./events.ts";
import { summaryText, unprotectedUrls } from "./summary.ts";

/** A start says what it waits for after `first`, and again after pauses that grow up to `max`. */
const REMINDER_MS = { first: 2_000, max: 60_000 };
const REMINDER_GROWTH = 4;

interface Start {
  readonly config: Config;
  /** Whether the data directory had a member when the process began. */
  readonly isInitialized: boolean;
}

/** What a member shows at a terminal in place of its log: progress, a summary, and then events. */
export class MemberDisplay {
  readonly logger: Logger = openTerminalLogger("info", (entry) => this.#lineOf(entry));
  readonly #colors = colorsOf({ isTTY: true }, process.env);
  #events = new MemberEvents();
  #start: Start | undefined;
  /** Whether the start has read the data, so that it only waits for the cluster. */
  #isOpen = false;
  #reminder: Timer | undefined;

  /** The member begins to start. With a members file, that can happen more than once. */
  starting(start: Start): void {
    this.#start = start;
    this.#events = new MemberEvents();
    this.#isOpen = false;
    this.#remindAfter(REMINDER_MS.first);
  }

  /** The member serves clients. */
  ready({ isAuthEnabled }: { readonly isAuthEnabled: boolean }): void {
    this.#reminder?.stop();
    const { config } = this.#start!;
    const summary = { config, isAuthEnabled, quordctl: typedCommand("quordctl") };
    this.#print(summaryText(summary, this.#colors));
    const urls = unprotectedUrls(summary);
    if (urls.length === 0) return;
    this.logger.warn(`anyone who can reach ${urls.join(" or ")} can read and change all data`, {
      advice: "docs/guides/security.md says how to require certificates or passwords",
    });
  }

  #lineOf(entry: ReadableEntry): string {
    if (entry.message === "starting etcd server") this.#isOpen = true;
    if (endsStart(entry)) this.#reminder?.stop();
    const shown = this.#events.take(entry, performance.now());
    return shown === undefined ? "" : readableLine(shown, this.#colors);
  }

  #remindAfter(ms: number): void {
    this.#reminder?.stop();
    this.#reminder = after(ms, () => {
      const message = `quord ${QUORD_VERSION} is ${this.#activity()}`;
      this.#print(readableLine({ level: "info", message }, this.#colors));
      this.#remindAfter(Math.min(REMINDER_GROWTH * ms, REMINDER_MS.max));
    }).unref();
  }

  #activity(): string {
    const { config, isInitialized } = this.#start!;
    const peers = this.#events.peerUrls;
    if (!this.#isOpen && isInitialized) return `reading and checking the data in ${config.dataDir}`;
    if (!this.#isOpen) return `looking for its cluster, and creating ${config.dataDir}`;
    if (peers.length === 0) return "applying its log";
    const others = `The other members are at ${peers.join(", ")}`;
    return `waiting for a quorum: it needs a majority of the members, and their latest data. ${others}`;
  }

  #print(text: string): void {
    for (const sink of this.logger.sinks) sink.write(text, "info");
  }
}

/** Whether the process has given up the start, and stands by. It then logs the reason by itself. */
function endsStart({ message, fields = {} }: ReadableEntry): boolean {
  return "advice" in fields || /is damaged;|stays idle|stands by|^closing etcd/.test(message);
}
