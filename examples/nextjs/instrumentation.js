/** Next.js calls this at the start of a server. The client needs the runtime of Node.js. */
export async function register() {
  if (process.env.NEXT_RUNTIME === "nodejs") {
    const quord = await import("quord/client");
    const { client } = await import("./lib/quord.js");
    // Next.js has set PORT to the port on which it listens. It does not tell its host.
    const address = `${process.env.SHOP_HOST ?? "127.0.0.1"}:${process.env.PORT}`;
    await quord.register(client, "shop", address, { directory: true });
  }
}
