/** Calls a method through the JSON gateway. Rejects with the text of a refusal. */
export async function post(endpoint: string, method: string, request: object = {}) {
  const body = JSON.stringify(request);
  const response = await fetch(`${endpoint}/v3/${method}`, { method: "POST", body });
  const answer = JSON.parse(await response.text());
  if (!response.ok) throw new Error(answer.message);
  return answer;
}
