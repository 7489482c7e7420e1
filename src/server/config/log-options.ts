import { resolve } from "node:path";
import { quoteText } from "../../common/base/index.ts";
import {
  LOG_LEVELS,
  type LogOptions,
  type LogLevel,
  type Rotation,
} from "../../common/observe/index.ts";
import { FlagError, type ParsedFlags } from "./flags.ts";
import { parseRotation } from "./rotation-config.ts";
import { Settings } from "./settings.ts";

/**
 * Reads the flags for the log. They are checked before all others, because errors in the other
 * flags are written to the log. Throws FlagError.
 */
export function logOptions(flags: ParsedFlags): LogOptions {
  const settings = new Settings(flags);
  checkLogger(settings.text("logger"));
  const outputs = settings.list("log-outputs");
  if (outputs.length > 1 && outputs.includes("default")) {
    throw new FlagError('multi logoutput for "default" is not supported yet');
  }
  const rotation = settings.isOn("enable-log-rotation") ? rotationOf(outputs, settings) : undefined;
  checkJournal(outputs);
  const level = levelOf(settings.text("log-level"));
  return { level, format: formatOf(settings.text("log-format")), outputs, rotation };
}

export interface AuditOutput {
  readonly path: string;
  readonly rotation: Rotation | undefined;
}

/** Reads `--audit-log`. Throws FlagError. */
export function auditOutput(settings: Settings): AuditOutput | undefined {
  const path = settings.text("audit-log");
  if (path === "") return undefined;
  const outputs = settings.list("log-outputs").map((one) => (one === "default" ? "stderr" : one));
  // Two writers of one output would tear each other's lines, and rename each other's file.
  if (outputs.some((output) => resolve(output) === resolve(path))) {
    throw new FlagError(
      `--audit-log names ${quoteText(path)}, as --log-outputs does; without the flag, audit lines go there`,
    );
  }
  const isRotated = settings.isOn("enable-log-rotation");
  return {
    path,
    rotation: isRotated ? parseRotation(settings.text("log-rotation-config-json")) : undefined,
  };
}

function checkLogger(name: string): void {
  if (name === "zap") return;
  throw new FlagError(`unknown logger option ${quoteText(name)}`);
}

function rotationOf(outputs: readonly string[], settings: Settings) {
  const files = outputs.filter((output) => !["default", "stderr", "stdout"].includes(output));
  const hasNoFile = files.length === 0 && outputs.length === 1 && settings.text("audit-log") === "";
  if (files.length > 1 || hasNoFile) {
    throw new FlagError(
      "--log-outputs requires a single file path when --log-rotate-config-json is defined",
    );
  }
  return parseRotation(settings.text("log-rotation-config-json"));
}

function checkJournal(outputs: readonly string[]): void {
  if (!outputs.includes("systemd/journal") || outputs.length === 1) return;
  const list = `[${outputs.map(quoteText).join(" ")}]`;
  throw new FlagError(
    `running with systemd/journal but other '--log-outputs' values (${list}) are configured with ` +
      "'default'; override 'default' value with something else",
  );
}

function levelOf(text: string): LogLevel {
  const name = text === "" ? "info" : text.toLowerCase();
  const level = name === "warning" ? "warn" : name;
  if ((LOG_LEVELS as readonly string[]).includes(level)) return level as LogLevel;
  throw new FlagError(`unrecognized level: ${quoteText(text)}`, "panic");
}

function formatOf(text: string): LogOptions["format"] {
  if (text === "" || text === "json") return "json";
  if (text === "console") return "console";
  throw new FlagError(`unknown log format: ${text}, supported values json, console`);
}
