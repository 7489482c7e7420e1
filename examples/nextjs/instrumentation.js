/** Next.js calls this at the start of a server. The client needs the runtime of Node.js. */
export async function register() {
  if (process.env.NEXT_RUNTIME === "nodejs") {
    const quord = await import("quord/client");
    const { client } = await import("./lib/quord.js");
    await quord.register(client, "shop", "127.0.0.1:3000", { directory: true });
  }
}
