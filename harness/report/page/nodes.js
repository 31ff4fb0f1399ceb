// The nodes: how far each had applied the log, and what they logged around the moment in question.

const EVENTS_AROUND = 24;

// As many different colours as there are nodes, readable on light and dark paper.
const colourOfNode = (number) => () => `hsl(${(210 + number * 137.5) % 360} 65% ${colour("lightness")})`;

function drawPositions() {
  const nodes = run.nodes
    .map(({ name, positions }) => ({ name, positions: positions.filter(([, , , position]) => position !== null) }))
    .filter(({ positions }) => positions.length > 0);
  if (nodes.length === 0 || ops.count === 0) return;
  const lines = nodes.map(({ name }, number) => ({ label: name, stroke: colourOfNode(number), dash: number % 2 ? [6, 3] : undefined, text: String }));
  const positionAt = (positions, time) => {
    const next = lowerBound(positions.length, (n) => positions[n][0], time);
    return next === 0 ? null : positions[next - 1][3];
  };
  new Chart("positions", "Log position of each node", lines, SCALES.fitted, () => {
    const times = bucketTimes();
    return [times, ...nodes.map(({ positions }) => times.map((time) => positionAt(positions, time * 1e6)))];
  });
}

// All events of all nodes, in the order of time. Equal ones in a row are one, with their number.
const events = (() => {
  const all = run.nodes.flatMap((node) => node.events.map(([at, text]) => ({ at, text, node: node.name, count: 1 })));
  const folded = [];
  for (const event of all.sort((a, b) => a.at - b.at)) {
    const last = folded.at(-1);
    if (last && last.node === event.node && last.text === event.text) last.count += 1;
    else folded.push(event);
  }
  return folded;
})();

function drawEvents() {
  const box = document.getElementById("events");
  if (events.length === 0) {
    box.textContent = "The nodes of this system keep no event log.";
    return;
  }
  view.onChange(() => {
    const moment = view.moment ?? (view.from + view.to) / 2;
    const centre = lowerBound(events.length, (n) => events[n].at, moment + 1000);
    const from = Math.max(0, centre - EVENTS_AROUND);
    const row = ({ at, text, node, count }) => {
      const what = count === 1 ? text : `${text} (${count} times)`;
      return element("tr", {}, element("td", {}, seconds(at, 6)), element("th", { scope: "row" }, node), element("td", {}, what));
    };
    const rows = events.slice(from, centre + EVENTS_AROUND / 2).map(row);
    const about = `What the nodes logged around ${seconds(moment)}. Routine events are left out; tribunal inspect --node shows them.`;
    box.replaceChildren(element("p", { class: "caption" }, about), element("table", {}, ...rows));
  });
}

function drawErrors() {
  for (const { name, stderr } of run.nodes) {
    if (!stderr) continue;
    const details = element("details", {}, element("summary", {}, `${name}/stderr.log`), element("pre", {}, stderr));
    document.getElementById("logs").append(details);
  }
}
