// Canvases keep the colours they were drawn in, so they are drawn anew for paper, for another colour scheme, and for another width.

const redraw = () => {
  colours.clear();
  view.look += 1;
  for (const listener of view.listeners) listener();
};
window.addEventListener("beforeprint", () => {
  document.documentElement.dataset.print = "";
  redraw();
});
window.addEventListener("afterprint", () => {
  delete document.documentElement.dataset.print;
  redraw();
});
window.matchMedia("(prefers-color-scheme: dark)").addEventListener("change", redraw);
window.addEventListener("resize", () => view.changed());
