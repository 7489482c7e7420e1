import { type Theme, useData } from "vitepress";
import DefaultTheme from "vitepress/theme-without-fonts";
import { nextTick, onMounted, watchEffect } from "vue";
import "./style.css";

/** VitePress notes the place only when a link opens another page, but restores it on any return. */
function keepPlaceInHistory(): void {
  addEventListener("scrollend", () => history.replaceState({ scrollPosition: scrollY }, ""));
}

/** A printer leaves out the dark background, and the pale text would stand on white paper. */
function printInLightTheme(): void {
  const { classList } = document.documentElement;
  addEventListener("beforeprint", () => classList.replace("dark", "dark-after-print"));
  addEventListener("afterprint", () => classList.replace("dark-after-print", "dark"));
}

export default {
  extends: DefaultTheme,
  setup(): void {
    const { page } = useData();
    onMounted(keepPlaceInHistory);
    onMounted(printInLightTheme);
    // VitePress knows a language only by a directory, and sets the site's language after mounting.
    onMounted(async () => {
      await nextTick();
      watchEffect(() => {
        const isChinese = page.value.relativePath.endsWith(".zh-CN.md");
        document.documentElement.lang = isChinese ? "zh-CN" : "en";
      });
    });
  },
} satisfies Theme;
