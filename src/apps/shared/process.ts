/** What the agent and the two proxies have in common as processes. */
import { isIP } from "node:net";
import { isatty } from "node:tty";
import { colorsOf, isPersonReading } from "../../common/command-line/index.ts";
import {
  Logger,
  type LogLevel,
  openTerminalLogger,
  readableLine,
} from "../../common/observe/index.ts";
import { type HostPort, Port, type PortOptions, systemLookUp } from "../../wire/sockets/index.ts";
import { notifySystemd, stopOnSignals } from "../../server/process/index.ts";

/** The addresses of a host, where "" is every address; none if the host is unknown. */
export async function addressesOf(host: string): Promise<string[]> {
  if (host === "" || isIP(host) !== 0) return [host || "::"];
  return (await systemLookUp(host).catch(() => [])).map(({ address }) => address);
}

/** Lines that etcd's proxies log, and that tell a person nothing. */
const NEEDLESS = /^Running: | init daemon$/;

/**
 * Opens the log on standard error, at the level that the user has `chosen`, or else at `usual`. It
 * has sentences for a person at a terminal who has chosen no level, and JSON otherwise.
 */
export function openLog(usual: LogLevel, chosen?: LogLevel): Logger {
  const [out, env] = [{ isTTY: isatty(2) }, process.env];
  const logger = isPersonReading({ out, env, hasFormat: chosen !== undefined })
    ? openTerminalLogger(usual, (entry) =>
        NEEDLESS.test(entry.message) ? "" : readableLine(entry, colorsOf(out, env)),
      )
    : new Logger({ level: chosen ?? usual });
  process.on("exit", () => logger.flush());
  return logger;
}

/** Opens a TCP port. Rejects with etcd's message if the address is not available. */
export function openPort(place: HostPort, logger: Logger, options?: PortOptions): Promise<Port> {
  const onError = (error: Error): void => logger.warn("accepting a connection failed", { error });
  return Port.open({ kind: "tcp", secure: false, ...place }, { ...options, onError });
}

/** Notifies systemd that the program is ready, and makes SIGTERM and SIGINT call `stop`. */
export function runUntilSignal(logger: Logger, stop: () => Promise<void>): void {
  stopAtSignal(logger, stop);
  notifySystemd(process.env, logger);
}

/** Makes SIGTERM and SIGINT call `stop`. An uncaught exception is logged, and ends the program. */
export function stopAtSignal(logger: Logger, stop: () => Promise<void>): void {
  const die = (error: unknown): never => {
    logger.fatal("stopping: the program cannot continue", { error });
    process.exit(1);
  };
  process.on("uncaughtException", die);
  stopOnSignals({ logger, stop, die });
}
