import { Inject, Module, type OnApplicationShutdown } from "@nestjs/common";
import { type Client, connect, type LiveConfig, watchConfig } from "quord/client";
import { z } from "zod";

const Settings = z.object({ greeting: z.string().default("hello") });
export type Config = LiveConfig<z.infer<typeof Settings>>;

export const CLIENT = Symbol("client");
export const CONFIG = Symbol("config");

@Module({
  providers: [
    { provide: CLIENT, useFactory: () => connect({ endpoints: ["127.0.0.1:2379"] }) },
    {
      provide: CONFIG,
      inject: [CLIENT],
      useFactory: (client: Client) => watchConfig(client, "shop/", Settings),
    },
  ],
  exports: [CLIENT, CONFIG],
})
export class QuordModule implements OnApplicationShutdown {
  constructor(@Inject(CLIENT) private readonly client: Client) {}

  /** Closing the client also ends its configurations and registrations. */
  onApplicationShutdown(): Promise<void> {
    return this.client.close();
  }
}
