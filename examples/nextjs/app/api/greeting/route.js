import { ValidationError } from "quord/client";
import { client, Greeting } from "../../../lib/quord.js";

export async function PUT(request) {
  try {
    await client.putJson("shop/greeting", await request.text(), { schema: Greeting });
    return new Response("stored\n");
  } catch (error) {
    if (!(error instanceof ValidationError)) throw error;
    return new Response(`refused: ${error.message}\n`, { status: 400 });
  }
}
