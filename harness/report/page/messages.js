// The messages around the moment as a sequence diagram: a column for each node, time running down. The order is to scale, the time is not.

const ARROWS_MAX = 60;
const KEY_ARROWS_MAX = 32;
const ROW_HEIGHT = 22;
const TIME_WIDTH = 70;
const SEQUENCE_WIDTH_MIN = 760;
const CHAR_WIDTH = 7;

// A message that takes longer is late, in microseconds.
const USUAL_DELAY_MAX = 50_000;

// The most important comes first.
const IMPORTANCE = ["marked", "new", "changed", "repeated"];

// What happens to connections is rarely the question.
const CONNECTIONS = ["hello", "connect", "connection refused or reset", "end of connection"];

const messages = run.messages.map(({ t, from, to, kind, bytes, body, arrives }, line) => ({
  from,
  to,
  kind,
  body,
  size: bytes === undefined ? "" : `, ${bytes} bytes`,
  sent: t / 1000,
  arrives: arrives === null ? null : arrives / 1000,
  rank: IMPORTANCE.indexOf(run.importance[line]),
}));

const isMarked = ({ rank }) => rank === 0;
const isLate = ({ sent, arrives }) => arrives !== null && arrives - sent > USUAL_DELAY_MAX;

function fillKinds() {
  const counts = new Map();
  for (const { kind } of messages) counts.set(kind, (counts.get(kind) ?? 0) + 1);
  for (const [kind, count] of [...counts].sort((a, b) => a[1] - b[1])) {
    const box = element("input", { type: "checkbox", name: kind });
    box.checked = !CONNECTIONS.includes(kind);
    document.getElementById("kinds").append(element("label", {}, box, ` ${kind} (${count}) `));
  }
}

function svg(name, attributes, text = "") {
  const made = document.createElementNS("http://www.w3.org/2000/svg", name);
  for (const [key, value] of Object.entries(attributes)) made.setAttribute(key, value);
  made.textContent = text;
  return made;
}

// The kind of a message and as much of its body as there is room for.
function label(message, attributes, room) {
  const text = svg("text", attributes);
  const chars = Math.max(0, Math.floor(room / CHAR_WIDTH) - message.kind.length - 3);
  const body = message.body ?? (message.kind.startsWith("port") ? message.size.slice(2) : "");
  text.append(svg("tspan", { class: "kind" }, message.kind), svg("tspan", {}, ` ${body.length > chars ? `${body.slice(0, chars)}…` : body}`));
  return text;
}

function arrow(message, x, y, width) {
  const [from, to] = [x(message.from), x(message.to)];
  const isLost = message.arrives === null;
  const end = isLost ? from + (to - from) * 0.8 : to;
  const side = Math.sign(to - from);
  const left = Math.min(from, to) + 10;
  const fate = isLost ? "lost" : isLate(message) ? "arrow late" : "arrow";
  const group = svg("g", { class: `${fate}${isMarked(message) ? " marked" : ""}` });
  const arrival = isLost ? "never arrived" : `arrived ${seconds(message.arrives, 6)}`;
  const shown = isLate(message) ? { ...message, kind: `(until ${seconds(message.arrives)}) ${message.kind}` } : message;
  group.append(
    svg("title", {}, `${message.kind} from ${message.from} to ${message.to}${message.size}, sent ${seconds(message.sent, 6)}, ${arrival}\n${message.body ?? ""}`),
    svg("line", { x1: from, y1: y, x2: end, y2: y }),
    svg("path", { d: isLost ? `M${end - 4} ${y - 4}l8 8m0 -8l-8 8` : `M${end} ${y}l${-8 * side} -4l0 8z` }),
    label(shown, { x: left, y: y - 5 }, width - left),
  );
  return group;
}

// A fault across all nodes, or an event beside its node.
function note([, node, text], x, y, width) {
  const group = svg("g", { class: node === null ? "note fault" : "note" });
  if (node === null) {
    group.append(svg("rect", { x: TIME_WIDTH, y: y - 15, width: width - TIME_WIDTH, height: 17 }), svg("text", { x: TIME_WIDTH + 6, y: y - 2 }, text));
    return group;
  }
  const fitsRight = x(node) + 10 + text.length * CHAR_WIDTH < width;
  const place = { x: x(node) + (fitsRight ? 10 : -10), y: y - 2, "text-anchor": fitsRight ? "start" : "end" };
  group.append(svg("circle", { cx: x(node), cy: y - 6, r: 4 }), svg("text", place, text));
  return group;
}

function listBodies(shown) {
  const row = (cell, texts) => element("tr", {}, ...texts.map((text) => element(cell, {}, text)));
  const rows = shown
    .filter(({ body }) => body !== undefined)
    .map(({ sent, from, to, arrives, kind, body }) => row("td", [seconds(sent, 6), from, arrives === null ? `${to} (lost)` : to, kind, body]));
  const table = document.getElementById("bodies");
  table.hidden = rows.length === 0;
  table.replaceChildren(row("th", ["Sent", "From", "To", "Kind", "Body"]), ...rows);
}

// All marked messages, and the new ones that are nearest to them.
function keyMessages(wanted) {
  const marked = wanted.filter(isMarked);
  const distance = ({ sent }) => Math.min(...marked.map((other) => Math.abs(other.sent - sent)));
  const others = wanted.filter((message) => !isMarked(message) && message.sent <= marked.at(-1).sent);
  const nearest = new Set(others.sort((a, b) => distance(a) - distance(b)).slice(0, Math.max(8, KEY_ARROWS_MAX - marked.length)));
  return wanted.filter((message) => isMarked(message) || nearest.has(message));
}

function shownMessages() {
  const kinds = new Set([...document.querySelectorAll("#kinds input:checked")].map((box) => box.name));
  const rankMax = IMPORTANCE.indexOf(document.getElementById("detail").elements.detail.value);
  const wanted = messages.filter(({ kind, rank }) => kinds.has(kind) && rank <= rankMax);
  if (rankMax === 1 && wanted.some(isMarked)) return keyMessages(wanted);
  const centre = lowerBound(wanted.length, (n) => wanted[n].sent, view.moment ?? run.end);
  return wanted.slice(Math.max(0, centre - (ARROWS_MAX * 3) / 4), centre + ARROWS_MAX / 4);
}

function drawSequence() {
  const shown = shownMessages();
  const names = [...new Set(messages.flatMap(({ from, to }) => [from, to]))].sort();
  const isInRange = (at) => shown.length > 0 && shown[0].sent - 1e6 <= at && at <= shown.at(-1).sent;
  const notes = run.notes.filter(([at, node]) => isInRange(at) && (node === null || names.includes(node)));
  const rows = [...shown.map((message) => ({ at: message.sent, message })), ...notes.map((event) => ({ at: event[0], event }))];
  rows.sort((a, b) => a.at - b.at);

  const width = Math.max(SEQUENCE_WIDTH_MIN, document.getElementById("sequence").clientWidth);
  const x = (name) => TIME_WIDTH + 30 + names.indexOf(name) * ((width - TIME_WIDTH - 30) / (names.length - 0.2));
  const height = 36 + rows.length * ROW_HEIGHT;
  const drawing = svg("svg", { width, height, role: "img", "aria-label": "Messages between nodes" });
  for (const name of names) {
    drawing.append(
      svg("line", { class: "life", x1: x(name), x2: x(name), y1: 22, y2: height }),
      svg("text", { class: "name", x: x(name), y: 14, "text-anchor": "middle" }, name),
    );
  }
  rows.forEach(({ at, message, event }, row) => {
    const y = 46 + row * ROW_HEIGHT;
    if (row === 0 || seconds(at) !== seconds(rows[row - 1].at)) drawing.append(svg("text", { class: "time", x: 0, y: y - 2 }, seconds(at)));
    drawing.append(message ? arrow(message, x, y, width) : note(event, x, y, width));
  });
  document.getElementById("sequence").replaceChildren(drawing);
  document.getElementById("omitted").textContent = `${shown.length} of ${messages.length} recorded messages are shown.`;
  listBodies(shown);
}

function drawMessages() {
  if (messages.length === 0) return;
  document.getElementById("messages").hidden = false;
  if (!messages.some(isMarked)) document.getElementById("detail").elements.detail.value = "changed";
  fillKinds();
  for (const id of ["kinds", "detail"]) document.getElementById(id).addEventListener("change", drawSequence);
  view.onChange(drawSequence);
}
