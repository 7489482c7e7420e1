import { isSameFile } from "../../../common/files/index.ts";
import { nameProblem } from "../../../client/directory/index.ts";
import {
  loadTemplate,
  renderOnce,
  type RunningTemplate,
  startTemplate,
  type TemplateOptions,
} from "../../templates/index.ts";
import { counter, gauge } from "../../shared/index.ts";
import { type Part, partsOfList, type Running, type Section } from "../part.ts";
import type { Setting } from "../setting.ts";

/** `templates`: see docs/reference/templates.md. */
export const read: Section = (setting) => partsOfList(setting, readTemplate);

function readTemplate(setting: Setting): Part {
  const options = readOptions(setting);
  const loaded = setting.blame(() => loadTemplate(options));
  return {
    name: `the template for ${options.target}`,
    settings: { options, text: loaded.template.text },
    warnings: loaded.template.warnings,
    start: ({ cluster, logger }) => asRunning(startTemplate(loaded, cluster, logger), options),
    once: async ({ cluster }, once) => {
      const { diff } = await renderOnce(loaded, cluster, once);
      once.stdout.write(diff);
    },
  };
}

function readOptions(setting: Setting): TemplateOptions {
  const keys = setting.keys({
    needed: ["source", "target"],
    optional: [
      ...(["prefix", "services", "min-keys", "min-instances"] as const),
      ...(["mode", "owner", "check", "reload", "timeout", "delay"] as const),
    ],
  });
  const target = keys.target.path();
  if (isSameFile(target, setting.file)) keys.target.fail("the target would replace this file");
  return {
    source: keys.source.path(),
    target,
    prefix: keys.prefix?.text(),
    services: keys.services?.oneOrMore().map((name) => name.checked(nameProblem)),
    minKeys: keys["min-keys"]?.integer(),
    minInstances: keys["min-instances"]?.integer(),
    mode: keys.mode && Number.parseInt(keys.mode.checked(modeProblem), 8),
    owner: keys.owner?.text(),
    check: keys.check?.command(),
    reload: keys.reload?.command(),
    timeoutMs: keys.timeout?.durationMs({ minMs: 1 }),
    delayMs: keys.delay?.durationMs(),
    cwd: setting.folder,
  };
}

const modeProblem = (text: string): string | undefined =>
  /^0?[0-7]{3}$/.test(text) ? undefined : "expected permissions in octal, such as 0640";

function asRunning(template: RunningTemplate, { target }: TemplateOptions): Running {
  const metrics = ({ problem, writes, reloads }: RunningTemplate) => [
    gauge("quord_agent_template_failing", "Whether a file is behind.", problem !== undefined, {
      target,
    }),
    counter("quord_agent_template_writes_total", "Replacements of a file.", writes, { target }),
    counter("quord_agent_template_reloads_total", "Successful reloads.", reloads, { target }),
  ];
  return {
    metrics: () => metrics(template),
    isFailing: () => template.problem !== undefined,
    close: () => template.close(),
  };
}
