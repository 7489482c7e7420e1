type Called = (...args: never[]) => unknown;

const FRAMES_MAX = 16;

let place: string | undefined;

/**
 * Sets the source position of the next log line. The build wraps the logger of each log call in
 * this function, because stack traces of a bundle name only the bundle.
 */
export function at<Log>(log: Log, where: string): Log {
  place = where;
  return log;
}

/** Returns the source position that `at` has set for this log line, if any, and clears it. */
export function takePlace(): string | undefined {
  const said = place;
  place = undefined;
  return said;
}

/** `folder/file:line` of the code that called `called`. */
export function callerOf(called: Called): string {
  const [frame = ""] = framesAbove(called, 1);
  return placeOf(frame)
    .replace(/:\d+$/, "")
    .replace(/^.*[/\\]([^/\\]+[/\\][^/\\]+)$/, "$1");
}

/**
 * The stack of the error in `fields`, if there is one; otherwise the stack of the caller of
 * `called`.
 */
export function stackOf(fields: object, called: Called): string {
  const error = Object.values(fields).find((value) => value instanceof Error);
  const frames = error?.stack?.split("\n    at ").slice(1) ?? framesAbove(called, FRAMES_MAX);
  return frames.map((frame) => `${nameOf(frame)}\n\t${placeOf(frame)}`).join("\n");
}

function framesAbove(called: Called, count: number): string[] {
  const before = Error.stackTraceLimit;
  const holder: { stack?: string } = {};
  Error.stackTraceLimit = count;
  Error.captureStackTrace(holder, called);
  const frames = holder.stack!.split("\n    at ").slice(1);
  Error.stackTraceLimit = before;
  return frames;
}

/**
 * The `file:line:column` of a frame, which may also have a name: `name (file:line:column)`. A line
 * of a bundle holds many functions, so only the column leads back to the source.
 */
function placeOf(frame: string): string {
  const place = /\(([^()]*)\)$/.exec(frame)?.[1] ?? frame.replace(/^async /, "");
  return place.replace(/^file:\/\//, "");
}

function nameOf(frame: string): string {
  return /^(?:async )?(.*) \([^()]*\)$/.exec(frame)?.[1] ?? "<anonymous>";
}
