<script setup lang="ts">
import { useRouter, withBase } from "vitepress";
import { computed, nextTick, onMounted, onUnmounted, ref, shallowRef, watch } from "vue";
import type { Search } from "../../search/ranking.ts";

const HITS = 20;

const router = useRouter();
const dialog = ref<HTMLDialogElement>();
const input = ref<HTMLInputElement>();
const search = shallowRef<Search>();
const hasFailed = ref(false);
const query = ref("");
const selected = ref(0);
const hits = computed(() => search.value?.find(query.value, HITS) ?? []);
let loading: Promise<void> | undefined;

const status = computed(() => {
  if (hasFailed.value) return "The search could not be loaded. Close it, and open it again.";
  if (search.value === undefined) return "Loading…";
  if (query.value.trim() === "") return "Type a question, or paste an error or a whole log line.";
  return hits.value.length === 0 ? "Nothing was found. Try other words." : "";
});

async function load(): Promise<void> {
  hasFailed.value = false;
  try {
    const [{ Search }, response] = await Promise.all([
      import("../../search/ranking.ts"),
      fetch(withBase("/search.json")),
    ]);
    search.value = new Search(await response.json());
  } catch {
    hasFailed.value = true;
    loading = undefined;
  }
}

function open(): void {
  dialog.value!.showModal();
  input.value!.select();
  loading ??= load();
}

function openByKey(event: KeyboardEvent): void {
  const isSlash = event.key === "/" && !(event.target instanceof HTMLInputElement);
  if (!isSlash && !(event.key === "k" && (event.ctrlKey || event.metaKey))) return;
  event.preventDefault();
  open();
}

async function move(step: number): Promise<void> {
  selected.value = Math.max(0, Math.min(hits.value.length - 1, selected.value + step));
  await nextTick();
  dialog.value!.querySelector("[aria-selected=true]")?.scrollIntoView({ block: "nearest" });
}

function onKey(event: KeyboardEvent): void {
  // With an input method for Chinese, these keys choose and confirm the characters.
  if (event.isComposing || !["ArrowDown", "ArrowUp", "Enter"].includes(event.key)) return;
  event.preventDefault();
  if (event.key === "Enter") follow();
  else void move(event.key === "ArrowDown" ? 1 : -1);
}

function follow(): void {
  const hit = hits.value[selected.value];
  if (hit === undefined) return;
  dialog.value!.close();
  void router.go(withBase(`/${hit.section.address}`));
}

watch(query, () => move(-HITS));
onMounted(() => addEventListener("keydown", openByKey));
onUnmounted(() => removeEventListener("keydown", openByKey));
</script>

<template>
  <div class="search">
    <button type="button" class="search-button" aria-label="Search" @click="open">
      <span class="vpi-search" /> Search <kbd>/</kbd>
    </button>
    <dialog ref="dialog" aria-label="Search" @click.self="dialog.close()">
      <div class="search-bar">
        <input
          ref="input"
          v-model="query"
          role="combobox"
          aria-label="Search the manual"
          aria-controls="search-hits"
          :aria-expanded="hits.length > 0"
          :aria-activedescendant="hits.length > 0 ? `search-hit-${selected}` : undefined"
          placeholder="Search the manual"
          autocomplete="off"
          autocapitalize="off"
          spellcheck="false"
          enterkeyhint="go"
          @keydown="onKey"
        />
        <button type="button" @click="dialog.close()">Close</button>
      </div>
      <p v-if="status" role="status">{{ status }}</p>
      <div id="search-hits" role="listbox" aria-label="Results" :data-query="search && query">
        <a
          v-for="({ section, excerpt }, at) in hits"
          :id="`search-hit-${at}`"
          :key="section.address"
          role="option"
          :aria-selected="at === selected"
          :href="withBase(`/${section.address}`)"
          @click.exact="dialog.close()"
        >
          <small>{{ section.trail.join(" › ") }}</small>
          <strong>{{ section.heading }}</strong>
          <span>{{ excerpt }}</span>
        </a>
      </div>
    </dialog>
  </div>
</template>
