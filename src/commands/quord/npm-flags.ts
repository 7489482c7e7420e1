import { FLAG_GROUPS } from "../../server/config/index.ts";

/**
 * A line of advice if npm has taken a flag of quord for its own, as in `npm start --data-dir x`.
 * npm passes such a flag on only as a variable, so the member would fail, or run without it.
 */
export function npmFlagAdvice(env: NodeJS.ProcessEnv): string | undefined {
  if (!env["npm_lifecycle_script"]?.endsWith("quord")) return undefined;
  const flag = Object.values(FLAG_GROUPS)
    .flatMap(Object.keys)
    .find((name) => `npm_config_${name.replaceAll("-", "_")}` in env);
  if (flag === undefined) return undefined;
  const script = env["npm_lifecycle_event"];
  const command = script === "start" ? "npm start" : `npm run ${script}`;
  return `npm has kept --${flag} for itself. Put -- before the flags: ${command} -- --${flag} ...`;
}
