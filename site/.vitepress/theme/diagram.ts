import { useData } from "vitepress";
import { defineComponent, h, onMounted, ref, watch } from "vue";

/** A diagram shrinks to this scale at most, so that its text stays readable. A wider diagram scrolls. */
const minScale = 0.6;
let drawings = 0;

function colours(dark: boolean) {
  const [page, panel, border, box, text] = dark
    ? ["#1b1b1f", "#26262c", "#4a4a54", "#29325c", "#ececf1"]
    : ["#ffffff", "#f6f6f7", "#d0d0d6", "#e6ebff", "#2c2c33"];
  return {
    darkMode: dark,
    background: page,
    edgeLabelBackground: page,
    primaryColor: box,
    primaryBorderColor: "#7085e8",
    primaryTextColor: text,
    lineColor: text,
    actorLineColor: border,
    clusterBkg: panel,
    clusterBorder: border,
    titleColor: text,
    noteBkgColor: panel,
    noteBorderColor: border,
    noteTextColor: text,
  };
}

async function draw(figure: HTMLElement, source: string, dark: boolean) {
  const { default: mermaid } = await import("mermaid");
  mermaid.initialize({
    startOnLoad: false,
    suppressErrorRendering: true,
    theme: "base",
    themeVariables: colours(dark),
    fontFamily: "system-ui, sans-serif",
    sequence: { mirrorActors: false, width: 100, actorMargin: 20, diagramMarginX: 8 },
    flowchart: { nodeSpacing: 25, rankSpacing: 60 },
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
