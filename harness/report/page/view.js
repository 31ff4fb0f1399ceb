// What all panels share: the visible range of time, the chosen operation, and the moment in question. With the filter it stands in the
// address, so that a link leads to the same view.

const view = {
  from: 0,
  to: Math.max(run.end, 1),
  chosen: -1,
  // Changes when rows look different in the same range: with another filter or other colours.
  look: 0,
  moment: run.story.at_ns === undefined ? null : run.story.at_ns / 1000,
  listeners: [],

  onChange(listener) {
    this.listeners.push(listener);
  },

  // Tells all panels, once a frame.
  changed() {
    if (this.pending) return;
    this.pending = true;
    requestAnimationFrame(() => {
      this.pending = false;
      for (const listener of this.listeners) listener();
      this.remember();
    });
  },

  show(from, to) {
    const length = Math.min(Math.max(to - from, 50), run.end);
    this.from = Math.min(Math.max(from, 0), run.end - length);
    this.to = this.from + length;
    this.changed();
  },

  whole() {
    this.show(0, run.end);
  },

  // Zooms by `factor` around the moment if it is visible, else around the middle.
  zoom(factor) {
    const isVisible = this.moment !== null && this.from <= this.moment && this.moment <= this.to;
    const centre = isVisible ? this.moment : (this.from + this.to) / 2;
    this.show(centre - (centre - this.from) * factor, centre + (this.to - centre) * factor);
  },

  pan(share) {
    const step = (this.to - this.from) * share;
    this.show(this.from + step, this.to + step);
  },

  choose(index) {
    this.chosen = index;
    if (index >= 0) this.moment = ops.end[index];
    this.changed();
  },

  remember() {
    const state = new URLSearchParams();
    // The whole run may still grow.
    if (this.from > 0 || this.to < run.end) {
      state.set("from", Math.round(this.from));
      state.set("to", Math.round(this.to));
    }
    if (this.chosen >= 0) state.set("event", ops.event[this.chosen]);
    for (const [name, value] of new FormData(filter)) if (value !== "") state.set(name, value);
    window.history.replaceState(null, "", state.size > 0 ? `#${state}` : window.location.pathname);
  },

  recall() {
    const state = new URLSearchParams(window.location.hash.slice(1));
    if (state.has("event")) this.choose(operationOfEvent(Number(state.get("event"))));
    if (state.has("from")) this.show(Number(state.get("from")), Number(state.get("to")));
    for (const select of filter.elements) if (state.has(select.name)) select.value = state.get(select.name);
    applyFilter();
  },
};

// A panel asks for thousands of colours, so they are remembered until another scheme is chosen.
const colours = new Map();
const colour = (name) => {
  if (!colours.has(name)) colours.set(name, getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim());
  return colours.get(name);
};

// Keys that work in every panel with a time axis.
function timeKeys(event) {
  const actions = {
    ArrowLeft: () => view.pan(-0.2),
    ArrowRight: () => view.pan(0.2),
    "+": () => view.zoom(0.5),
    "=": () => view.zoom(0.5),
    "-": () => view.zoom(2),
    0: () => view.whole(),
  };
  const action = actions[event.key];
  if (!action || event.ctrlKey || event.metaKey) return;
  event.preventDefault();
  action();
}
