// The values that a manifest names, over time: a chart for each number and lanes for each text. Values that never changed are in one table.

const changesOf = (node, name) => (Object.hasOwn(node.values, name) ? node.values[name] : []);

function drawValues() {
  const section = document.getElementById("values");
  const names = [...new Set(run.nodes.flatMap((node) => Object.keys(node.values)))].sort();
  if (names.length === 0) return;
  section.hidden = false;
  const isDrawn = (name) => ops.count > 0 && run.nodes.some((node) => changesOf(node, name).length > 1);
  for (const name of names.filter(isDrawn)) {
    const box = element("div", { id: `value-${name}` });
    section.append(box);
    // Longer numbers are identifiers.
    const isNumber = run.nodes.every((node) => changesOf(node, name).every(([, text]) => /^(-?\d{1,15}|0x[\da-f]{1,12})$/i.test(text)));
    (isNumber ? drawNumbers : drawTexts)(box, name);
  }
  const others = names.filter((name) => !isDrawn(name));
  if (others.length > 0) section.append(element("div", { class: "wide" }, lastValues(others)));
}

// The index of the last change up to `time`, or -1.
const changeAt = (changes, time) => lowerBound(changes.length, (n) => changes[n][0], time) - 1;

function drawNumbers(box, name) {
  const lines = run.nodes.map((node, number) => ({ label: node.name, stroke: colourOfNode(number), dash: number % 2 ? [6, 3] : undefined, text: String }));
  const numberAt = (changes, time) => (changeAt(changes, time) < 0 ? null : Number(changes[changeAt(changes, time)][1]));
  new Chart(box.id, name, lines, SCALES.fitted, () => {
    const times = bucketTimes();
    return [times, ...run.nodes.map((node) => times.map((time) => numberAt(changesOf(node, name), time * 1e6)))];
  });
}

function drawTexts(box, name) {
  box.before(element("h3", {}, name));
  const rows = run.nodes.map((node) => changesOf(node, name));
  // Equal texts have equal colours on all nodes.
  const texts = [...new Set(rows.flat().map(([, text]) => text))];
  const fill = (text) => `hsl(${(210 + texts.indexOf(text) * 137.5) % 360} 65% 55% / 30%)`;
  if (rows.length > ROWS_MAX) box.classList.add("scrolling");
  new Lanes(box, {
    label: `${name} of each node over time`,
    rows: run.nodes.map((node) => node.name),
    height: 19,
    hasAxis: true,
    paint: (lanes, row, y) => {
      rows[row].forEach(([from, text], n) => lanes.bar(from, rows[row][n + 1]?.[0] ?? run.end, y, fill(text), [text, `${text.slice(0, 6)}..`]));
    },
    hit: (row, time) => {
      const change = rows[row][changeAt(rows[row], time)];
      return change ? { text: `${run.nodes[row].name}: ${name} ${change[1]}, from ${seconds(change[0])}` } : null;
    },
  });
}

function lastValues(names) {
  const head = element("tr", {}, element("th", {}, "Node"), ...names.map((name) => element("th", {}, name)));
  const cell = (node, name) => element("td", { class: "mono" }, changesOf(node, name).at(-1)?.[1] ?? "");
  const row = (node) => element("tr", {}, element("th", { scope: "row" }, node.name), ...names.map((name) => cell(node, name)));
  return element("table", {}, head, ...run.nodes.map(row));
}
