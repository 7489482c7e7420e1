import type { Logger } from "../../common/observe/index.ts";
import type { Logger as RaftLogger } from "../../consensus/raft/index.ts";

/**
 * The log for raft's messages. A level that is off has no function here, so that raft does not
 * build texts for it.
 */
export function raftLog(whole: Logger): RaftLogger {
  const logger = whole.named("raft");
  return {
    ...(logger.isOn("debug") && {
      debug: (text) => logger.debug(text),
      routine: (text) => logger.debug(text),
    }),
    ...(logger.isOn("info") && { info: (text) => logger.info(text) }),
    ...(logger.isOn("warn") && { warning: (text) => logger.warn(text) }),
    ...(logger.isOn("error") && { error: (text) => logger.error(text) }),
  };
}
