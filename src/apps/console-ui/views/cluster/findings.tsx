import { Fragment } from "preact";
import { counted } from "../../../../common/base/index.ts";
import type { ClusterInfo, FindingInfo } from "../../../console/api/cluster-types.ts";
import { Badge } from "../../parts/badge.tsx";
import { Icon } from "../../parts/icons.tsx";
import { Text } from "../../parts/text.tsx";

const VERDICTS = {
  healthy: { tone: "success", icon: "check-circle", title: "The cluster is healthy" },
  warning: { tone: "warning", icon: "alert", title: "The cluster works, but needs attention" },
  critical: { tone: "danger", icon: "close-circle", title: "The cluster needs attention now" },
  unknown: { tone: "neutral", icon: "info", title: "The cluster could not be checked" },
} as const;

const LEVELS = {
  critical: { tone: "danger", title: "Critical" },
  warning: { tone: "warning", title: "Warning" },
  note: { tone: "accent", title: "Note" },
} as const;

export function Findings({
  info: { verdict, findings, unchecked, backup, members },
}: {
  info: ClusterInfo;
}) {
  const { tone, icon, title } = VERDICTS[verdict];
  const answering = members.filter(({ status }) => status !== undefined).length;
  return (
    <section class="card findings" aria-label="Findings">
      <div class={`verdict tone-${tone}`}>
        <Icon name={icon} />
        <h2 aria-live="polite">{title}</h2>
        {members.length > 0 && (
          <p class="grow">
            {answering} of {counted(members.length, "member")}{" "}
            {answering === 1 ? "answers" : "answer"}
          </p>
        )}
        <p class="optional small">
          In scripts: <code>quordctl doctor</code>
        </p>
      </div>
      <ul>
        {findings.map((finding, at) => (
          <Finding key={at} finding={finding} />
        ))}
        {unchecked.map(({ what, cause }) => (
          <li key={what}>
            <Badge>Not checked</Badge>
            <p class="muted">
              <Sentence text={`${what}: ${cause}.`} />
            </p>
          </li>
        ))}
        {backup && (
          <li>
            <Badge tone={backup.state === "none" ? "warning" : "neutral"}>Backup</Badge>
            <p>
              <Sentence text={backup.text} />
            </p>
          </li>
        )}
      </ul>
    </section>
  );
}

function Finding({ finding: { level, title, detail, next } }: { finding: FindingInfo }) {
  return (
    <li>
      <Badge tone={LEVELS[level].tone}>{LEVELS[level].title}</Badge>
      <div>
        <h3>
          <Text value={title} />
        </h3>
        <p class="muted">
          <Sentence text={detail} />
        </p>
        <p>
          <b>Next:</b> <Sentence text={next} />
        </p>
      </div>
    </li>
  );
}

/** Shows what stands between backticks as code. */
function Sentence({ text }: { text: string }) {
  const parts = text.split("`");
  return (
    <>
      {parts.map((part, at) =>
        at % 2 === 0 ? (
          // `Text` would mark the blanks beside the code, as it does at the ends of a key.
          <Fragment key={at}>
            {part.startsWith(" ") && " "}
            <Text value={part.trim()} />
            {part.endsWith(" ") && " "}
          </Fragment>
        ) : (
          <code key={at}>
            <Text value={part} />
          </code>
        ),
      )}
    </>
  );
}
