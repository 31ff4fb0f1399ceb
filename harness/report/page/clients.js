// A row for each client with its operations, filters, and what is known of the chosen one.

const filter = document.getElementById("filter");
const matches = new Uint8Array(ops.count);

function applyFilter() {
  const wanted = Object.fromEntries(new FormData(filter));
  const is = (name, value) => wanted[name] === "" || Number(wanted[name]) === value;
  let count = 0;
  for (let i = 0; i < ops.count; i += 1) {
    const isMatch =
      is("key", ops.key[i]) && is("client", ops.client[i]) && is("node", ops.node[i]) && is("f", ops.f[i]) && is("outcome", ops.outcome[i]);
    matches[i] = isMatch ? 1 : 0;
    count += matches[i];
  }
  const sample = ops.count < run.total ? `, a sample of ${run.total}` : "";
  document.getElementById("matching").textContent = `${count} of ${ops.count} operations${sample}`;
  view.look += 1;
  view.changed();
}

function fillFilter() {
  const options = (name, all, choices) => {
    const select = filter.elements[name];
    select.append(element("option", { value: "" }, all));
    for (const [value, text] of choices) select.append(element("option", { value }, text));
  };
  const used = (column) => [...new Set(column)].sort((a, b) => a - b);
  options("key", "all", run.keys.map((key, number) => [number, key]));
  options("client", "all", used(ops.client).map((client) => [client, client]));
  options("node", "all", run.servers.map((server, number) => [number, server]).sort(([, a], [, b]) => a.localeCompare(b, "en", { numeric: true })));
  filter.elements.node.parentElement.hidden = run.servers.length === 0;
  options("f", "all", used(ops.f).map((f) => [f, run.functions[f]]));
  options("outcome", "all", OUTCOMES.map((outcome, number) => [number, outcome]));
  filter.addEventListener("change", applyFilter);
  filter.addEventListener("submit", (event) => event.preventDefault());
}

// The operations of each client, in the order of time.
const rowsOfClients = (() => {
  const rows = Array.from({ length: run.clients }, () => []);
  for (let i = 0; i < ops.count; i += 1) rows[ops.client[i]].push(i);
  return rows;
})();

function paintClient(lanes, row, y) {
  const indexes = rowsOfClients[row];
  const colours = OUTCOME_COLOURS.map(colour);
  const { context } = lanes;
  let drawnTo = -1;
  let drawnAs = -1;
  for (let n = lowerBound(indexes.length, (n) => ops.end[indexes[n]], view.from); n < indexes.length; n += 1) {
    const i = indexes[n];
    if (ops.at[i] > view.to) break;
    if (!matches[i]) continue;
    const left = lanes.x(ops.at[i]);
    const right = Math.max(lanes.x(ops.end[i]) - 0.5, left + 1);
    // What would fall on the same pixel in the same colour is left out.
    if (right <= drawnTo && ops.outcome[i] === drawnAs) continue;
    if (ops.outcome[i] !== drawnAs) context.fillStyle = colours[ops.outcome[i]];
    context.fillRect(left, y + 2, right - left, lanes.height - 5);
    drawnTo = Math.ceil(right);
    drawnAs = ops.outcome[i];
  }
}

function markChosen(lanes) {
  if (view.chosen < 0) return;
  const { context, height } = lanes;
  const left = lanes.x(ops.at[view.chosen]);
  const width = Math.max(lanes.x(ops.end[view.chosen]) - left, 1);
  context.strokeStyle = colour("select");
  context.lineWidth = 2;
  context.strokeRect(left - 2, lanes.y(ops.client[view.chosen]) + 1, width + 4, height - 3);
  context.lineWidth = 1;
}

function hitClient(row, time, tolerance) {
  const indexes = rowsOfClients[row];
  let n = lowerBound(indexes.length, (n) => ops.end[indexes[n]], time - tolerance);
  while (n < indexes.length && !matches[indexes[n]]) n += 1;
  const i = indexes[n];
  if (i === undefined || ops.at[i] > time + tolerance) return null;
  const key = run.keys[ops.key[i]] ?? "";
  const by = ops.node[i] < 0 ? "" : `, answered by ${run.servers[ops.node[i]]}`;
  return { text: `${key}: ${operationText(i)}, ${OUTCOMES[ops.outcome[i]]}${by}`, pick: () => view.choose(i) };
}

function showOperation() {
  const i = view.chosen;
  if (i < 0) return;
  const facts = [
    ["Asked", `${operationText(i)}${ops.key[i] < 0 ? "" : ` on key ${run.keys[ops.key[i]]}`}`],
    ["Outcome", OUTCOMES[ops.outcome[i]] + (run.errors[i] ? `: ${run.errors[i]}` : "")],
    ["Time", `${seconds(ops.at[i], 6)} to ${seconds(ops.end[i], 6)}, ${((ops.end[i] - ops.at[i]) / 1000).toFixed(3)} ms`],
    ["Answered by", run.servers[ops.node[i]] ?? (run.servers.length ? "no node" : "not recorded")],
    ["Client", `${ops.client[i]} (process ${ops.process[i]})`],
    ["Journal", run.first_line === null ? `event ${lineOf(i)}` : `line ${lineOf(i)} of journal.jsonl`],
  ];
  const list = element("dl");
  for (const [name, fact] of facts) list.append(element("dt", {}, name), element("dd", {}, fact));
  document.getElementById("operation").replaceChildren(list);
}

// The next or previous operation of the same client that matches the filter.
function step(direction) {
  const row = rowsOfClients[view.chosen < 0 ? 0 : ops.client[view.chosen]];
  let n = view.chosen < 0 ? 0 : row.indexOf(view.chosen) + direction;
  while (row[n] !== undefined && !matches[row[n]]) n += direction;
  if (row[n] !== undefined) view.choose(row[n]);
}

function drawClients() {
  fillFilter();
  applyFilter();
  const box = document.getElementById("timeline");
  const legend = element("div", { class: "key" });
  for (const [name, text] of [["ok", "ok"], ["fail", "failed"], ["unknown", "outcome unknown"]]) {
    legend.append(element("span", {}, element("i", { style: `background: var(--${name})` }), text));
  }
  legend.append(element("span", {}, "Click an operation, or use , and . to go from one to the next."));
  box.before(legend);
  box.classList.add("scrolling");
  const lanes = new Lanes(box, {
    label: "Operations of each client over time",
    rows: rowsOfClients.map((_, client) => `client ${client}`),
    height: 16,
    hasAxis: true,
    paint: paintClient,
    over: markChosen,
    hit: hitClient,
  });
  lanes.canvas.addEventListener("keydown", (event) => {
    if (event.key === ".") step(1);
    if (event.key === ",") step(-1);
  });
  view.onChange(showOperation);
}
