import { formatDuration } from "../../../common/base/index.ts";
import { boolFlag, durationFlag, EXIT, Exit, intFlag } from "../../../common/command-line/index.ts";
import { api } from "../../../wire/proto/index.ts";
import { type EndpointError, Survey } from "../../../client/core/index.ts";
import { makeReport, type Report } from "../../../client/doctor/index.ts";
import type { Ctl } from "../ctl.ts";
import { badArgs, define } from "../define.ts";
import { layOut } from "../top/layout.ts";
import { Screen } from "../top/screen.ts";

const INTERVAL_MS_MIN = 100;
const DEPTH_MAX = 16;
/**
 * The longest time for which a silent member delays a report, unless `--command-timeout` is given.
 */
const MEMBER_TIMEOUT_MS = 2000;
/** The height of a report that is printed as text. */
const PRINTED_LINES = 60;

export const top = define({
  use: "top [options]",
  long: `
Shows the members, the prefixes with the most reads, writes and watchers, the
busiest clients, the largest holders, and the latest slow requests. Members of
etcd show only their status. With authentication on, it needs the role root.

At a terminal the view is live: q ends it, + and - change the depth. Otherwise,
and with --write-out=json, the command prints one report.`,
  example: `
quordctl top
quordctl top --count=2 --depth=3 --write-out=json`,
  flags: {
    interval: durationFlag("how long each report measures", 1000),
    depth: intFlag("segments of a key, between slashes, that make its prefix", 2),
    count: intFlag("print this many reports, in place of the live view"),
    cluster: boolFlag("ask all members, not only those of --endpoints", true),
  },
  run: async ({ args, context: ctl }, { interval, depth, count, cluster }) => {
    if (args.length > 0) badArgs("top command takes no arguments");
    if (interval < INTERVAL_MS_MIN || interval > api.ACTIVITY_LIMITS.durationMs) {
      const limits = [INTERVAL_MS_MIN, api.ACTIVITY_LIMITS.durationMs].map(formatDuration);
      badArgs(`--interval must be from ${limits.join(" to ")}`);
    }
    if (depth < 1 || depth > DEPTH_MAX) badArgs(`--depth must be from 1 to ${DEPTH_MAX}`);
    if (count < 0) badArgs("--count must not be negative");
    ctl.requireFormat("simple", "json");
    const survey = await openSurvey(ctl, { wholeCluster: cluster });
    const request = { durationMs: Math.round(interval), depth };
    const hasScreen = ctl.io.stdout.isTTY === true && ctl.variable("TERM") !== "dumb";
    if (hasScreen && count === 0 && ctl.format === "simple") await showLive(ctl, survey, request);
    else await print(ctl, survey, request, count || 1);
  },
});

/**
 * Connects to the members, and prints a warning for each endpoint that fails. Throws `Exit` if no
 * endpoint answers, or if one denies access.
 */
async function openSurvey(ctl: Ctl, options: { wholeCluster: boolean }): Promise<Survey> {
  const client = await ctl.connect(undefined, { isQuiet: true, signsInLater: true });
  const timeoutMs = ctl.given("command-timeout") ? ctl.flags["command-timeout"] : MEMBER_TIMEOUT_MS;
  const tls = (await ctl.connection()).tls?.current();
  const survey = new Survey(client, { ...options, timeoutMs, tls });
  const misses = await survey.open();
  for (const { error } of misses) checkRights(error);
  const problems = misses.map(({ endpoint, error }) => `${endpoint}: ${error.reason}`);
  if (misses.length === client.endpoints.length) throw new Exit(EXIT.error, problems.join("; "));
  for (const problem of problems) ctl.err(`Skipping endpoint ${problem}\n`);
  return survey;
}

async function measure(survey: Survey, request: api.ActivityRequest): Promise<Report> {
  const readings = await survey.measure(request);
  for (const { error } of readings) checkRights(error);
  return makeReport(readings, new Date());
}

function checkRights(error: EndpointError | undefined): void {
  if (error?.kind !== "denied") return;
  throw new Exit(EXIT.error, `top needs a user with the role root: ${error.reason}`);
}

async function print(
  ctl: Ctl,
  survey: Survey,
  request: api.ActivityRequest,
  count: number,
): Promise<void> {
  for (let i = 0; i < count; i++) {
    const report = await measure(survey, request);
    ctl.show({
      simple: (page) => {
        page.line(i === 0 ? "" : "\n", report.time);
        for (const { text } of layOut(report, PRINTED_LINES)) page.line(text);
      },
      json: () => report,
    });
    await ctl.io.stdout.flushed?.();
  }
}

async function showLive(
  ctl: Ctl,
  survey: Survey,
  { durationMs, depth }: api.ActivityRequest,
): Promise<void> {
  let report: Report | undefined;
  const quit = Promise.withResolvers<void>();
  const screen = new Screen(ctl.io, {
    content: (height) => {
      const time = report ? new Date(report.time).toTimeString().slice(0, 8) : "measuring";
      const text = `${time}  every ${formatDuration(durationMs)}  depth ${depth} (+ -)  quit (q)`;
      return [{ text }, ...(report ? layOut(report, height - 1) : [])];
    },
    onKey: (key) => {
      if (key === "+" && depth < DEPTH_MAX) depth++;
      if (key === "-" && depth > 1) depth--;
      screen.draw();
    },
    onQuit: () => quit.resolve(),
  });
  // The loop ends with the process: a user who quits must not wait for a measurement.
  const refresh = async (): Promise<never> => {
    for (;;) {
      report = await measure(survey, { durationMs, depth });
      screen.draw();
    }
  };
  await Promise.race([refresh(), quit.promise]).finally(() => screen.close());
}
