// Draws the Mermaid diagrams in the colors of the theme, and again when the theme changes.
/* global document, mermaid, MutationObserver */

{
  const LIGHT = {background: "#ffffff", primaryColor: "#eaf0fc", primaryTextColor: "#1b2130",
    lineColor: "#5f687a", clusterBkg: "#f8f9fb", noteBkgColor: "#fdf5e2"};
  const DARK = {background: "#14181f", primaryColor: "#26324d", primaryTextColor: "#e4e8f0",
    lineColor: "#98a2b5", clusterBkg: "#1b202b", noteBkgColor: "#3a3424", darkMode: true};
  const sources = [...document.querySelectorAll(".diagram")].map(box => [box, box.textContent]);
  let drawings = 0;

  const draw = async () => {
    const colors = document.body.dataset.mdColorScheme === "slate" ? DARK : LIGHT;
    mermaid.initialize({startOnLoad: false, suppressErrorRendering: true, theme: "base",
      fontFamily: "system-ui, sans-serif",
      themeVariables: {...colors, primaryBorderColor: "#4c7ee8", clusterBorder: colors.lineColor,
        edgeLabelBackground: colors.background, noteTextColor: colors.primaryTextColor,
        noteBorderColor: "#e0a23a", titleColor: colors.primaryTextColor}});
    for (const [box, source] of sources) {
      try {
        box.innerHTML = (await mermaid.render(`diagram-${++drawings}`, source)).svg;
        box.style.setProperty("--full-width", box.firstElementChild.style.maxWidth);
      } catch (error) {
        console.error(error);  // The reader sees the source of this diagram.
      }
    }
  };

  // A wide diagram shrinks to fit the page. A click shows it at its full size.
  for (const [box] of sources) box.addEventListener("click", () => box.classList.toggle("full"));
  draw();
  new MutationObserver(draw).observe(document.body, {attributeFilter: ["data-md-color-scheme"]});
}
