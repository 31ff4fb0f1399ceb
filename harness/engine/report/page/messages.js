// The messages around the moment as a sequence diagram: a column for each node, time running down. The order is to scale, the time is not.

const ARROWS_MAX = 60;
const ROW_HEIGHT = 13;

const messages = run.messages.map(({ t, from, to, kind, bytes, body, arrives }) => ({
  from,
  to,
  kind,
  body,
  size: bytes === undefined ? "" : `, ${bytes} bytes`,
  sent: t / 1000,
  arrives: arrives === null ? null : arrives / 1000,
}));

// What happens to connections is rarely the question.
const CONNECTIONS = ["hello", "connect", "connection refused or reset", "end of connection"];

// Routine messages would hide the others: of the kinds, the rarest are shown as long as they fit.
function fillKinds() {
  const counts = new Map();
  for (const { kind } of messages) counts.set(kind, (counts.get(kind) ?? 0) + 1);
  // Of an unknown protocol all packets count.
  const isKnown = [...counts.keys()].some((kind) => !kind.startsWith("port") && !CONNECTIONS.includes(kind));
  // The messages of a program that the user wrote are never routine.
  const hasBodies = messages.some(({ body }) => body !== undefined);
  let shown = 0;
  const rank = ([kind, count]) => count + (CONNECTIONS.includes(kind) ? messages.length : 0);
  for (const [kind, count] of [...counts].sort((a, b) => rank(a) - rank(b))) {
    const box = element("input", { type: "checkbox", name: kind });
    box.checked = hasBodies ? !CONNECTIONS.includes(kind) : !isKnown || shown === 0 || shown + count <= ARROWS_MAX * 2;
    if (box.checked) shown += count;
    document.getElementById("kinds").append(element("label", {}, box, ` ${kind} (${count}) `));
  }
}

function svg(name, attributes, text = "") {
  const made = document.createElementNS("http://www.w3.org/2000/svg", name);
  for (const [key, value] of Object.entries(attributes)) made.setAttribute(key, value);
  made.textContent = text;
  return made;
}

function arrow(message, x, yOf, number) {
  const [from, to] = [x(message.from), x(message.to)];
  const y = yOf(message.sent, number);
  const isLost = message.arrives === null;
  const end = isLost ? [from + (to - from) * 0.55, yOf(message.sent, number + 0.5) - 4] : [to, yOf(message.arrives, number + 0.5)];
  const side = Math.sign(to - from);
  const group = svg("g", { class: isLost ? "lost" : "arrow" });
  group.append(
    svg("title", {}, `${message.kind} from ${message.from} to ${message.to}${message.size}, sent ${seconds(message.sent, 6)}, ${isLost ? "lost or held" : `arrived ${seconds(message.arrives, 6)}`}${message.body ? `\n${message.body}` : ""}`),
    svg("line", { x1: from, y1: y, x2: end[0], y2: end[1] }),
    isLost
      ? svg("path", { d: `M${end[0] - 4} ${end[1] - 4}l8 8m0 -8l-8 8` })
      : svg("path", { d: `M${end[0]} ${end[1]}l${-7 * side} -4l0 8z` }),
    svg("text", { x: from + 6 * side, y: y - 2, "text-anchor": side > 0 ? "start" : "end" }, message.kind.startsWith("port") ? message.kind + message.size : message.kind),
  );
  return group;
}

// The bodies of the messages that the diagram shows, if the system's messages are text.
function listBodies(shown) {
  const row = (cell, texts) => element("tr", {}, ...texts.map((text) => element(cell, {}, text)));
  const rows = shown
    .filter(({ body }) => body !== undefined)
    .map(({ sent, from, to, arrives, body }) => row("td", [seconds(sent, 6), from, arrives === null ? `${to} (lost)` : to, body]));
  const table = document.getElementById("bodies");
  table.hidden = rows.length === 0;
  table.replaceChildren(row("th", ["Sent", "From", "To", "Body"]), ...rows);
}

function drawSequence() {
  const kinds = new Set([...document.querySelectorAll("#kinds input:checked")].map((box) => box.name));
  const wanted = messages.filter(({ kind }) => kinds.has(kind));
  const moment = view.moment ?? run.end;
  const centre = lowerBound(wanted.length, (n) => wanted[n].sent, moment);
  const shown = wanted.slice(Math.max(0, centre - (ARROWS_MAX * 3) / 4), centre + ARROWS_MAX / 4);
  // Every sending and every arrival has a row of its own, and so has the end of a message that never arrived.
  const edges = shown.flatMap(({ sent, arrives }, n) => [[sent, n], [arrives ?? sent, n + 0.5]]);
  edges.push([moment, -1]);
  edges.sort((a, b) => a[0] - b[0] || a[1] - b[1]);
  const rows = new Map(edges.map(([time, n], row) => [`${time} ${n}`, row]));
  const yOf = (time, n) => 44 + rows.get(`${time} ${n}`) * ROW_HEIGHT;
  const names = [...new Set(messages.flatMap(({ from, to }) => [from, to]))].sort();
  const width = document.getElementById("sequence").clientWidth;
  const x = (name) => 110 + (names.indexOf(name) + 0.5) * ((width - 110) / names.length);
  const height = 56 + edges.length * ROW_HEIGHT;
  const drawing = svg("svg", { width, height, role: "img", "aria-label": "Messages between nodes" });
  for (const name of names) {
    drawing.append(
      svg("line", { class: "life", x1: x(name), x2: x(name), y1: 24, y2: height }),
      svg("text", { class: "name", x: x(name), y: 16, "text-anchor": "middle" }, name),
    );
  }
  shown.forEach((message, n) => {
    if (n % 4 === 0) drawing.append(svg("text", { class: "time", x: 0, y: yOf(message.sent, n) }, seconds(message.sent, 6)));
    drawing.append(arrow(message, x, yOf, n));
  });
  const y = yOf(moment, -1);
  drawing.append(
    svg("line", { class: "moment", x1: 0, x2: width, y1: y, y2: y }),
    svg("text", { class: "moment", x: width, y: y - 3, "text-anchor": "end" }, seconds(moment)),
  );
  document.getElementById("sequence").replaceChildren(drawing);
  listBodies(shown);
}

function drawMessages() {
  if (messages.length === 0) return;
  document.getElementById("messages").hidden = false;
  fillKinds();
  document.getElementById("kinds").addEventListener("change", drawSequence);
  view.onChange(drawSequence);
}
