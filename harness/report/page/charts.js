// The overview: throughput, latency, faults and roles along the shared time axis.

const BUCKETS = 160;

// A cluster with more nodes scrolls.
const ROWS_MAX = 20;

// A line of a chart; `name` is that of its colour.
const series = (label, name, dash) => ({ label, stroke: () => colour(name), dash, text: (value) => value.toPrecision(3) });

const SCALES = {
  fromZero: { range: (_, low, high) => [0, Math.max(high * 1.1, 1)] },
  logarithmic: { distr: 3, range: (_, low, high) => (low === null ? [0.1, 100] : [10 ** Math.floor(Math.log10(low)), high * 1.3]) },
  fitted: { range: (_, low, high) => (low === null ? [0, 1] : [low, Math.max(high, low + 1)]) },
};

// Of a logarithmic axis only the powers of ten get a line.
const majorOnly = (chart, splits) =>
  splits.map((split) => (chart.scales.y.distr !== 3 || Number.isInteger(Math.round(Math.log10(split) * 1e6) / 1e6) ? split : null));

const FAMILIES = ["kill", "pause", "partition", "packet", "power", "disk", "clock"];
const faultColour = (fault) => colour(FAMILIES.includes(fault.family) ? fault.family : "other");

// The middle of each bucket, in seconds.
const bucketTimes = () =>
  Array.from({ length: BUCKETS }, (_, bucket) => (view.from + ((bucket + 0.5) * (view.to - view.from)) / BUCKETS) / 1e6);

// Throughput by outcome and latency quantiles of the visible range, in equal buckets. They are kept until the range changes.
let bucketsOfRange = null;
function buckets() {
  const { from, to } = view;
  if (bucketsOfRange?.from !== from || bucketsOfRange.to !== to) bucketsOfRange = { from, to, ...countBuckets(from, to) };
  return bucketsOfRange;
}

function countBuckets(from, to) {
  const width = (to - from) / BUCKETS;
  const counts = [0, 1, 2].map(() => new Float64Array(BUCKETS));
  // What was called later ended later, too.
  const last = lowerBound(ops.count, (i) => ops.at[i], to);
  const bucketOf = (i) => Math.floor((ops.end[i] - from) / width);
  for (let i = 0; i < last; i += 1) {
    const bucket = bucketOf(i);
    if (bucket >= 0 && bucket < BUCKETS) counts[Math.min(ops.outcome[i], 2)][bucket] += 1;
  }
  // The latencies of all buckets lie in one array, because numbers are sorted much faster there.
  const ends = counts[0].map(((sum) => (count) => (sum += count))(0));
  const took = new Float64Array(ends[BUCKETS - 1]);
  const next = ends.slice();
  for (let i = 0; i < last; i += 1) {
    const bucket = bucketOf(i);
    if (ops.outcome[i] === 0 && bucket >= 0 && bucket < BUCKETS) took[(next[bucket] -= 1)] = ops.end[i] - ops.at[i];
  }
  const sorted = Array.from(ends, (end, bucket) => took.subarray(end - counts[0][bucket], end).sort());
  const quantile = (list, share) => (list.length ? Math.max(list[Math.ceil(share * list.length) - 1], 1) / 1000 : null);
  const scale = (run.total / Math.max(ops.count, 1)) * (1e6 / width);
  return {
    times: bucketTimes(),
    rates: counts.map((list) => Array.from(list, (count) => count * scale)),
    latencies: [0.5, 0.95, 0.99].map((share) => sorted.map((list) => quantile(list, share))),
  };
}

// When a node first acted as primary or leader of each view.
const viewChanges = (() => {
  const first = new Map();
  for (const node of run.nodes) {
    for (const [at, role, term] of node.positions) {
      if (!["primary", "leader"].includes(role) || term === null) continue;
      if (!first.has(term) || at < first.get(term)) first.set(term, at);
    }
  }
  return [...first.values()].sort((a, b) => a - b);
})();

class Chart {
  // `data` returns the times and a list of values for each line.
  constructor(id, title, lines, scale, data) {
    this.data = data;
    this.box = document.getElementById(id);
    const axis = () => ({ stroke: () => colour("quiet"), grid: { stroke: () => colour("line"), width: 1 } });
    const shown = (line) => ({
      ...line,
      width: 1.5,
      value: (_, value) => (value === null || value === undefined ? "–" : line.text(value)),
    });
    const options = {
      title,
      width: this.box.clientWidth,
      height: 150,
      padding: [6, MARGIN, 0, 0],
      cursor: { drag: { x: true, y: false, setScale: false }, sync: { key: "time" } },
      scales: {
        x: { time: false, range: () => [view.from / 1e6, view.to / 1e6] },
        y: scale,
      },
      axes: [{ ...axis(), values: (_, ticks) => ticks.map((tick) => `${tick} s`) }, { ...axis(), size: GUTTER, grid: { ...axis().grid, filter: majorOnly }, ticks: { filter: majorOnly } }],
      series: [{ label: "time", value: (_, value) => (value === null ? "–" : `${value.toFixed(3)} s`) }, ...lines.map(shown)],
      hooks: { setSelect: [(chart) => this.select(chart)], drawClear: [(chart) => this.background(chart)] },
    };
    this.plot = new uPlot(options, [[], ...lines.map(() => [])], this.box);
    this.moment = element("i", { class: "moment" });
    this.plot.over.append(this.moment);
    this.box.tabIndex = 0;
    this.box.setAttribute("role", "img");
    this.box.setAttribute("aria-label", title);
    this.box.addEventListener("keydown", timeKeys);
    view.onChange(() => this.draw());
  }

  select(chart) {
    const { left, width } = chart.select;
    if (width < 5) return;
    const [from, to] = [left, left + width].map((x) => chart.posToVal(x, "x") * 1e6);
    chart.setSelect({ left: 0, width: 0, top: 0, height: 0 }, false);
    view.show(from, to);
  }

  // Faults as bands and changes of view as marks, behind the series.
  background(chart) {
    const { ctx, bbox } = chart;
    const x = (time) => Math.min(Math.max(chart.valToPos(time / 1e6, "x", true), bbox.left), bbox.left + bbox.width);
    ctx.save();
    ctx.globalAlpha = 0.28;
    for (const fault of run.faults) {
      ctx.fillStyle = faultColour(fault);
      const left = x(fault.begin_ns / 1000);
      ctx.fillRect(left, bbox.top, x(fault.end_ns / 1000) - left, bbox.height);
    }
    ctx.globalAlpha = 1;
    ctx.fillStyle = colour("mark");
    const size = 5 * uPlot.pxRatio;
    for (const at of viewChanges.filter((at) => view.from <= at && at <= view.to)) {
      ctx.beginPath();
      ctx.moveTo(x(at) - size, bbox.top);
      ctx.lineTo(x(at) + size, bbox.top);
      ctx.lineTo(x(at), bbox.top + 1.6 * size);
      ctx.fill();
    }
    ctx.restore();
  }

  // The lines are drawn only when the range or their look has changed; a click moves only the moment.
  draw() {
    const width = this.box.clientWidth;
    const state = [view.from, view.to, view.look, width].join();
    if (state !== this.state) {
      this.state = state;
      if (width !== this.plot.width) this.plot.setSize({ width, height: 150 });
      this.plot.setData(this.data());
    }
    this.moment.hidden = view.moment === null || view.moment < view.from || view.to < view.moment;
    this.moment.style.left = `${(100 * (view.moment - view.from)) / (view.to - view.from)}%`;
  }
}

// Faults that overlap get rows of their own.
function faultRows() {
  const rows = [];
  for (const fault of run.faults) {
    let row = rows.find(({ family, end }) => family === fault.family && end <= fault.begin_ns);
    if (!row) rows.push((row = { family: fault.family, faults: [] }));
    row.end = fault.end_ns;
    row.faults.push(fault);
  }
  return rows.sort((a, b) => a.family.localeCompare(b.family));
}

function drawFaults() {
  const rows = faultRows();
  if (rows.length === 0) return;
  new Lanes(document.getElementById("faults"), {
    label: `${run.faults.length} faults over time`,
    rows: rows.map(({ family }, row) => (row > 0 && rows[row - 1].family === family ? "" : family)),
    height: 19,
    paint: (lanes, row, y) => {
      for (const fault of rows[row].faults) {
        lanes.bar(fault.begin_ns / 1000, fault.end_ns / 1000, y, faultColour(fault), [fault.label, fault.nodes.join(" ")]);
      }
    },
    hit: (row, time, tolerance) => {
      const isThere = ({ begin_ns, end_ns }) => begin_ns / 1000 - tolerance <= time && time <= end_ns / 1000 + tolerance;
      const fault = rows[row].faults.find(isThere);
      if (!fault) return null;
      const [from, to] = [fault.begin_ns / 1000, fault.end_ns / 1000];
      const text = `${fault.label}, ${seconds(from)} to ${seconds(to)}\n${fault.resolved}`;
      return { text, pick: () => view.show(from - (to - from) * 0.3, to + (to - from) * 0.3) };
    },
  });
}

// When a node was down. Kills that overlap are one span.
function downSpans(node) {
  const kills = run.faults.filter(({ family, nodes }) => ["kill", "power"].includes(family) && nodes.includes(node.name));
  const spans = [];
  for (const { begin_ns, end_ns } of kills.sort((a, b) => a.begin_ns - b.begin_ns)) {
    const [from, to] = [begin_ns / 1000, end_ns / 1000];
    const last = spans.at(-1);
    if (last && from <= last.to) last.to = Math.max(last.to, to);
    else spans.push({ from, to, role: "down", term: null });
  }
  return spans;
}

// What each node took itself for, from one change to the next. It takes itself for nothing while it is down, or after it has given up.
function roleSpans(node) {
  const spans = [];
  const stops = node.stops.map(([at, how]) => [at, how, null]);
  const changes = [...node.positions, ...stops].sort(([a], [b]) => a - b);
  for (const [at, role, term] of changes) {
    const last = spans.at(-1);
    if (last && last.role === role && last.term === term) continue;
    if (last) last.to = at;
    spans.push({ from: at, to: run.end, role, term });
  }
  const down = downSpans(node);
  const without = (span, { from, to }) => [
    ...(span.from < from ? [{ ...span, to: Math.min(span.to, from) }] : []),
    ...(to < span.to ? [{ ...span, from: Math.max(span.from, to) }] : []),
  ];
  const up = down.reduce((left, time) => left.flatMap((span) => without(span, time)), spans);
  return [...up, ...down];
}

// A node without a role knows the view, but is not part of it.
const spanText = ({ role, term }) => [role, term].filter((text) => text !== null).join(", ");

function drawRoles() {
  const nodes = run.nodes.filter((node) => node.positions.length > 0);
  if (nodes.length === 0) return;
  const spans = nodes.map(roleSpans);
  if (nodes.length > ROWS_MAX) document.getElementById("roles").classList.add("scrolling");
  const isLeading = ({ role }) => ["primary", "leader"].includes(role);
  new Lanes(document.getElementById("roles"), {
    label: "Role and view of each node over time",
    rows: nodes.map(({ name }) => name),
    height: 19,
    hasAxis: true,
    paint: (lanes, row, y) => {
      for (const span of spans[row]) {
        const texts = [spanText(span), span.term ?? "", span.term?.match(/\d\S*/)?.[0] ?? ""];
        lanes.bar(span.from, span.to, y, colour(isLeading(span) ? "leading" : span.role === "down" ? "kill" : "panel"), texts);
      }
    },
    hit: (row, time) => {
      const span = spans[row].find(({ from, to }) => from <= time && time < to);
      return span ? { text: `${nodes[row].name}: ${spanText(span)}, from ${seconds(span.from)}` } : null;
    },
  });
}

const COMMAND_OUTCOMES = ["succeeded", "failed", "had no result"];

function drawCommands() {
  const commands = Object.entries(run.commands);
  if (commands.length === 0) return;
  if (commands.length > ROWS_MAX) document.getElementById("commands").classList.add("scrolling");
  // Failures are drawn last, over the copies that ran beside them.
  const rows = commands.map(([, executions]) => executions.toSorted((a, b) => (a[3] === 1) - (b[3] === 1)));
  new Lanes(document.getElementById("commands"), {
    label: "Test commands over time",
    rows: commands.map(([name]) => name.split("/").at(-1).replace(/^(\w+_driver|first|anytime|eventually|finally)_/, "")),
    height: 19,
    paint: (lanes, row, y) => {
      for (const [from, to, , outcome] of rows[row]) lanes.bar(from, to, y, colour(OUTCOME_COLOURS[outcome]), [COMMAND_OUTCOMES[outcome]]);
    },
    hit: (row, time, tolerance) => {
      const execution = rows[row].findLast(([from, to]) => from - tolerance <= time && time <= to + tolerance);
      if (!execution) return null;
      const [from, to, node, outcome] = execution;
      const text = `${commands[row][0]} ${COMMAND_OUTCOMES[outcome]} on ${node}, ${seconds(from)} to ${seconds(to)}`;
      return { text, pick: () => view.show(from - (to - from) * 0.3, to + (to - from) * 0.3) };
    },
  });
}

function drawOverview() {
  if (ops.count > 0) drawOperationCharts();
  drawCommands();
  drawFaults();
  drawRoles();
}

function drawOperationCharts() {
  const outcomes = [series("ok", "ok"), series("failed", "fail", [2, 3]), series("unknown", "unknown", [6, 3])];
  new Chart("rate", "Operations per second", outcomes, SCALES.fromZero, () => [buckets().times, ...buckets().rates]);
  const quantiles = [series("p50", "ok"), series("p95", "unknown", [6, 3]), series("p99", "fail", [2, 3])];
  new Chart("latency", "Latency of successful operations in ms", quantiles, SCALES.logarithmic, () => [buckets().times, ...buckets().latencies]);
}
