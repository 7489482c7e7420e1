import { settings } from "../lib/quord.js";

export const dynamic = "force-dynamic";

export default async function Page() {
  const { greeting } = await settings();
  return <h1>{greeting}</h1>;
}
