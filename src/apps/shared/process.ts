/** What the agent and the two proxies have in common as processes. */
import { isIP } from "node:net";
import { Logger, type LogLevel } from "../../common/observe/index.ts";
import { type HostPort, Port, systemLookUp } from "../../wire/sockets/index.ts";
import { notifySystemd, stopOnSignals } from "../../server/process/index.ts";

/** The addresses of a host, where "" is every address; none if the host is unknown. */
export async function addressesOf(host: string): Promise<string[]> {
  if (host === "" || isIP(host) !== 0) return [host || "::"];
  return (await systemLookUp(host).catch(() => [])).map(({ address }) => address);
}

export function openLog(level: LogLevel): Logger {
  const logger = new Logger({ level });
  process.on("exit", () => logger.flush());
  return logger;
}

/** Opens a TCP port. Rejects with etcd's message if the address is not available. */
export function openPort(place: HostPort, logger: Logger): Promise<Port> {
  const onError = (error: Error): void => logger.warn("accepting a connection failed", { error });
  return Port.open({ kind: "tcp", secure: false, ...place }, { onError });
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
