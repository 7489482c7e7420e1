/** The rounds of questions of a process that serves no data. */
import { type Answers, lineOf, type Survey, urlsToAsk } from "../../state/member-list/index.ts";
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
  const unlisted = await observer.ask(unaskedUrls(listed.answers), []);
  return { ...listed, answers: new Map([...listed.answers, ...unlisted]) };
}

/** The URLs of members that these answers name, and that were not asked. */
export function unaskedUrls(answers: Answers): string[] {
  const members = [...answers.values()].flatMap((one) => ("members" in one ? one.members : []));
  return urlsToAsk([], members).filter((url) => !answers.has(url));
}
