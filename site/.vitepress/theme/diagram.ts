import { useData } from "vitepress";
import { defineComponent, h, onMounted, ref, watch } from "vue";

/** A diagram shrinks to this scale at most, so that its text stays readable. A wider diagram scrolls. */
const minScale = 0.6;
let drawings = 0;

async function draw(figure: HTMLElement, source: string, dark: boolean) {
  const { default: mermaid } = await import("mermaid");
  mermaid.initialize({
    startOnLoad: false,
    suppressErrorRendering: true,
    theme: dark ? "dark" : "default",
    fontFamily: "system-ui, sans-serif",
    sequence: { mirrorActors: false, width: 100, actorMargin: 20, diagramMarginX: 8 },
    flowchart: { nodeSpacing: 25, rankSpacing: 40 },
  });
  figure.innerHTML = (await mermaid.render(`diagram-${drawings++}`, source)).svg;
  const svg = figure.querySelector("svg")!;
  svg.style.minWidth = `${svg.viewBox.baseVal.width * minScale}px`;
}

/** Draws a Mermaid block in the colours of the current mode. `source` is URI-encoded. */
export const MermaidDiagram = defineComponent(
  (props: { source: string }) => {
    const { isDark } = useData();
    const element = ref<HTMLElement>();
    const update = () => {
      const figure = element.value!;
      draw(figure, decodeURIComponent(props.source), isDark.value).catch((error: unknown) => {
        figure.textContent = `This diagram cannot be drawn: ${String(error)}`;
      });
    };
    onMounted(update);
    watch(isDark, update);
    return () => h("figure", { ref: element, class: "diagram", tabindex: 0 });
  },
  { props: ["source"] },
);
