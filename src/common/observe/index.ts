/**
 * The logger and the page of metrics. Edge modules import them, and ported modules log through an
 * interface that they are given.
 */
export { AuditLog, openAuditLog } from "./audit-log.ts";
export { LoopMeter } from "./loop-meter.ts";
export { type Family, formatNumber, type Labels, metricsPage, type Sample } from "./metrics.ts";
export { at } from "./caller.ts";
export { timestamp, wallMs } from "./log-line.ts";
export { LOG_LEVELS, type LogFormat, Logger, type LogLevel } from "./log.ts";
export { type LogOptions, openLogger, openTerminalLogger } from "./open-log.ts";
export { type ReadableEntry, readableLine } from "./readable-log.ts";
export { ROTATION_DEFAULTS, type Rotation } from "./rotation.ts";
