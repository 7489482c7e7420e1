/** The rounds of questions of a process that serves no data. */
import { lineOf, type Survey } from "../../state/member-list/index.ts";
import type { Observer } from "./observer.ts";

/** Asks the listed processes. A process that is not listed asks nobody. */
export async function survey(observer: Observer): Promise<Survey> {
  const { name, list } = observer;
  const own = lineOf(list, name)?.url;
  const urls = list.map(({ url }) => url);
  return { name, list, answers: own === undefined ? new Map() : await observer.ask(urls, [own]) };
}

/** Also asks the members that the listed ones know, because a quorum may need unlisted voters. */
export async function surveyMembers(observer: Observer): Promise<Survey> {
  const listed = await survey(observer);
  const members = [...listed.answers.values()].flatMap((one) =>
    "members" in one ? one.members : [],
  );
  const urls = new Set(
    members.flatMap(({ peerUrls }) => peerUrls).filter((url) => !listed.answers.has(url)),
  );
  return {
    ...listed,
    answers: new Map([...listed.answers, ...(await observer.ask([...urls], []))]),
  };
}
