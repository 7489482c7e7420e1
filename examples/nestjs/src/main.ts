import { Controller, Get, Inject, Module } from "@nestjs/common";
import { NestFactory } from "@nestjs/core";
import { type Client, register } from "quord/client";
import { CLIENT, CONFIG, type Config, QuordModule } from "./quord.module.js";

@Controller()
class ShopController {
  constructor(@Inject(CONFIG) private readonly config: Config) {}

  @Get()
  greet(): string {
    return `${this.config.value.greeting}, customer\n`;
  }
}

@Module({ imports: [QuordModule], controllers: [ShopController] })
class AppModule {}

const app = await NestFactory.create(AppModule, { logger: ["error", "warn"] });
app.enableShutdownHooks();
// Others dial this host, so `register` refuses 0.0.0.0. For port 0, the system chooses the port.
const host = process.env.SHOP_HOST ?? "127.0.0.1";
await app.listen(process.env.PORT ?? 3000, host);
const { port } = app.getHttpServer().address();
await register(app.get<Client>(CLIENT), "shop", `${host}:${port}`, { directory: true });
console.log("registered");
