import { AuditLog, type Logger, openAuditLog } from "../../common/observe/index.ts";
import { type Config, FlagError } from "../config/index.ts";

export interface Audit {
  readonly log: AuditLog;
  /** Waits up to a second for the lines, and logs how many may be lost. */
  close(): Promise<void>;
}

/** Opens the audit log of a process. Throws FlagError. */
export function openAudit({ auditLog }: Config, logger: Logger): Audit {
  const log = auditLog === undefined ? new AuditLog(logger.sinks) : openOwn(auditLog);
  // After a fatal error the process exits without a stop.
  const flush = (): void => log.flush();
  process.on("exit", flush);
  return {
    log,
    close: async () => {
      const lines = await log.close();
      process.off("exit", flush);
      if (lines > 0) logger.warn("stopping without all audit lines written", { lines });
    },
  };
}

function openOwn({ path, rotation }: NonNullable<Config["auditLog"]>): AuditLog {
  try {
    return openAuditLog(path, rotation);
  } catch (error) {
    throw new FlagError((error as Error).message);
  }
}
