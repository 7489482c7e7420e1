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
await app.listen(3000, "127.0.0.1");
await register(app.get<Client>(CLIENT), "shop", "127.0.0.1:3000", { directory: true });
console.log("registered");
