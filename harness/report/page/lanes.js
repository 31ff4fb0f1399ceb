// Rows along the shared time axis, drawn on a canvas: faults, roles, clients. If there are many the box scrolls, and the canvas covers only what
// is visible of it.

const GUTTER = 70;
const MARGIN = 14;
const AXIS = 22;

const widths = new Map();
const widthOf = (context, text) => {
  if (!widths.has(text)) widths.set(text, context.measureText(text).width);
  return widths.get(text);
};

class Lanes {
  // `rows` are names; `paint(lanes, row, y)` draws one; `over(lanes)` draws what a click changes; `hit(row, time, tolerance)` returns
  // `{ text, pick }` of what is there.
  constructor(box, { label, rows, height, paint, over, hit, hasAxis }) {
    Object.assign(this, { rows, height, paint, over, hit, hasAxis });
    this.canvas = element("canvas", { class: "lanes", role: "img", tabindex: "0", "aria-label": label });
    this.box = box;
    this.bottom = hasAxis ? AXIS : 4;
    const all = rows.length * height + this.bottom;
    box.append(element("div", { style: `height: ${all}px` }, this.canvas));
    box.addEventListener("scroll", () => requestAnimationFrame(() => this.draw()));
    this.listen();
    view.onChange(() => this.draw());
  }

  x(time) {
    return GUTTER + ((time - view.from) / (view.to - view.from)) * (this.width - GUTTER - MARGIN);
  }

  time(x) {
    return view.from + ((x - GUTTER) / (this.width - GUTTER - MARGIN)) * (view.to - view.from);
  }

  // The rows are painted only when the range or their look has changed; a chosen operation and the moment are drawn over them.
  draw() {
    const ratio = window.devicePixelRatio || 1;
    this.width = this.canvas.parentElement.clientWidth;
    this.scrolled = this.box.scrollTop;
    const height = this.box.clientHeight;
    const state = [view.from, view.to, view.look, this.width, height, this.scrolled, ratio].join();
    if (state !== this.state) {
      this.state = state;
      this.canvas.style.height = `${height}px`;
      this.painted = element("canvas");
      for (const canvas of [this.canvas, this.painted]) Object.assign(canvas, { width: this.width * ratio, height: height * ratio });
      this.on(this.painted, ratio, () => this.paintRows(height));
    }
    this.on(this.canvas, ratio, (context) => {
      context.clearRect(0, 0, this.width, height);
      context.drawImage(this.painted, 0, 0, this.width, height);
      this.clip(GUTTER, height);
      this.over?.(this);
      this.line(view.moment, "select", height);
    });
  }

  on(canvas, ratio, draw) {
    const context = canvas.getContext("2d");
    this.context = context;
    context.save();
    context.scale(ratio, ratio);
    context.font = "12px system-ui, sans-serif";
    context.textBaseline = "middle";
    draw(context);
    context.restore();
  }

  paintRows(height) {
    if (this.hasAxis) this.axis(height - 20);
    const first = Math.floor(this.scrolled / this.height);
    const end = Math.min(this.rows.length, Math.ceil((this.scrolled + height - this.bottom) / this.height));
    const visible = Array.from({ length: end - first }, (_, n) => first + n);
    this.clip(0, height);
    this.context.fillStyle = colour("ink");
    for (const row of visible) this.context.fillText(this.rows[row], 0, this.y(row) + this.height / 2, GUTTER - 8);
    this.clip(GUTTER, height);
    for (const row of visible) this.paint(this, row, this.y(row));
  }

  // Where a row begins.
  y(row) {
    return row * this.height - this.scrolled;
  }

  clip(left, height) {
    this.context.beginPath();
    this.context.rect(left, 0, this.width - left - MARGIN, height - this.bottom);
    this.context.clip();
  }

  // A bar with the first of `texts` for which there is room.
  bar(from, to, y, fill, texts = []) {
    const { context } = this;
    const left = Math.max(this.x(from), GUTTER);
    const right = Math.min(this.x(to), this.width - MARGIN);
    if (right < GUTTER || this.width < left) return;
    const width = Math.max(right - left, 1.5);
    context.fillStyle = fill;
    context.fillRect(left, y + 1, width, this.height - 3);
    const text = texts.find((text) => widthOf(context, text) <= width - 8);
    if (text) {
      context.fillStyle = colour("ink");
      context.fillText(text, left + 4, y + this.height / 2);
    }
  }

  line(time, name, height) {
    if (time === null) return;
    const x = Math.round(this.x(time)) + 0.5;
    this.context.strokeStyle = colour(name);
    this.context.setLineDash([3, 3]);
    this.context.beginPath();
    this.context.moveTo(x, 0);
    this.context.lineTo(x, height);
    this.context.stroke();
    this.context.setLineDash([]);
  }

  axis(y) {
    const { context } = this;
    const span = view.to - view.from;
    const rough = span / Math.max(2, (this.width - GUTTER) / 110);
    const unit = 10 ** Math.floor(Math.log10(rough));
    const step = [1, 2, 5, 10].map((times) => times * unit).find((size) => size >= rough);
    const digits = Math.max(0, 6 - Math.floor(Math.log10(step)));
    context.fillStyle = colour("quiet");
    context.textAlign = "center";
    for (let time = Math.ceil(view.from / step) * step; time <= view.to; time += step) {
      context.fillText(seconds(time, Math.min(digits, 6)), this.x(time), y + 10);
    }
    context.textAlign = "left";
  }

  listen() {
    let start = null;
    const offsetOf = (event) => event.clientX - this.canvas.getBoundingClientRect().left;
    const at = (event) => {
      const box = this.canvas.getBoundingClientRect();
      const row = Math.floor((event.clientY - box.top + this.scrolled) / this.height);
      const tolerance = ((view.to - view.from) / this.width) * 4;
      return row >= 0 && row < this.rows.length ? this.hit(row, this.time(offsetOf(event)), tolerance) : null;
    };
    this.canvas.addEventListener("pointerdown", (event) => {
      start = offsetOf(event);
    });
    this.canvas.addEventListener("pointerup", (event) => {
      const end = offsetOf(event);
      if (start !== null && Math.abs(end - start) > 6) {
        view.show(this.time(Math.min(start, end)), this.time(Math.max(start, end)));
      } else {
        at(event)?.pick?.();
      }
      start = null;
    });
    this.canvas.addEventListener("pointermove", (event) => {
      this.canvas.title = at(event)?.text ?? "";
    });
    this.canvas.addEventListener("dblclick", () => view.whole());
    this.canvas.addEventListener("keydown", timeKeys);
  }
}
