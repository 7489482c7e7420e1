import { type Theme, useData } from "vitepress";
import DefaultTheme from "vitepress/theme-without-fonts";
import { nextTick, onMounted, watchEffect } from "vue";
import "./style.css";

export default {
  extends: DefaultTheme,
  setup(): void {
    const { page } = useData();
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
