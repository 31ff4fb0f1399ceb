// The history of one key as the judge sees it: the order that explains the answers, and the answer after which none is left.

const ROWS_BEFORE = 14;
const ROWS_AROUND = 16;

// The state of the object after an operation, where it can be told from the operation alone.
function stateAfter(state, i) {
  const name = run.functions[ops.f[i]];
  const value = ops.value[i];
  if (["read", "get"].includes(name)) return ops.outcome[i] === 0 ? value : state;
  if (name === "append" && Array.isArray(state)) {
    const last = state[1] === "" ? [] : state[1].split(", ");
    return [state[0] + 1, [...last, value].slice(-3).join(", ")];
  }
  if (["write", "put"].includes(name)) return value;
  return name === "append" ? [1, value] : null;
}

function rowOf(i, state, className = "") {
  const node = run.servers[ops.node[i]] ?? "–";
  const cells = [lineOf(i), `client ${ops.client[i]}`, operationText(i), node, `${seconds(ops.at[i])} to ${seconds(ops.end[i])}`];
  if (state !== null) cells.push(state);
  const row = element("tr", { "data-index": i, class: className, tabindex: "0" }, ...cells.map((cell) => element("td", {}, String(cell))));
  if (i === view.chosen) row.classList.add("chosen");
  return row;
}

function tableOf(rows, ...more) {
  const heads = [run.first_line === null ? "Event" : "Line", "Client", "Operation", "Answered by", "Time", ...more];
  return element("table", {}, element("tr", {}, ...heads.map((head) => element("th", {}, head))), ...rows);
}

function explanation(key) {
  const { order, stuck } = run.explanations[key];
  const states = new Map();
  let state = [0, ""];
  for (const i of order) states.set(i, (state = stateAfter(state, i)));
  const text = (i) => (states.get(i) === null ? "" : valueText(states.get(i)));
  const shown = order.slice(-ROWS_BEFORE);
  const rows = shown.map((i) => rowOf(i, text(i)));
  const about = `An order of ${order.length} operations on ${key} explains every answer until then; these are the last ${shown.length}.`;
  if (stuck === null) return [about, tableOf(rows, "Value of the key after it")];
  rows.push(rowOf(stuck, "no order explains this answer", "stuck"));
  return [`${about} The answer in the last row fits nowhere.`, tableOf(rows, "Value of the key after it")];
}

// The operations on a key around a time, in the order of their calls.
function surroundings(key, time) {
  const number = run.keys.indexOf(key);
  const indexes = [];
  for (let i = 0; i < ops.count; i += 1) if (ops.key[i] === number) indexes.push(i);
  const centre = lowerBound(indexes.length, (n) => ops.at[indexes[n]], time);
  const from = Math.max(0, Math.min(centre - ROWS_AROUND / 2, indexes.length - ROWS_AROUND));
  const shown = indexes.slice(from, from + ROWS_AROUND);
  return [`${shown.length} of ${indexes.length} operations on ${key}, in the order of their calls.`, tableOf(shown.map((i) => rowOf(i, null)))];
}

function drawKey() {
  const box = document.getElementById("explained");
  // The last operation that proves the first such finding.
  const proof = run.story.findings.find(({ ops }) => ops.length > 0);
  const proven = proof ? operationOfEvent(proof.ops.at(-1)) : -1;
  // The operation whose key is shown: the chosen one, that of the proof, or the next one after the moment.
  const subject = () => {
    if (view.chosen >= 0) return view.chosen;
    if (proven >= 0) return proven;
    return Math.min(lowerBound(ops.count, (i) => ops.at[i], view.moment ?? 0), ops.count - 1);
  };
  const show = () => {
    const filtered = filter.elements.key.value;
    const key = run.keys[filtered === "" ? ops.key[subject()] : filtered];
    if (key === undefined) return;
    const [about, table] = run.explanations[key] ? explanation(key) : surroundings(key, ops.at[subject()]);
    const hadFocus = box.contains(document.activeElement);
    box.replaceChildren(element("p", {}, about), table);
    if (hadFocus) box.querySelector("tr.chosen")?.focus();
  };
  box.addEventListener("click", (event) => {
    const row = event.target.closest("tr[data-index]");
    if (row) view.choose(Number(row.dataset.index));
  });
  box.addEventListener("keydown", (event) => {
    const row = event.target.closest("tr[data-index]");
    if (row && event.key === "Enter") view.choose(Number(row.dataset.index));
  });
  view.onChange(show);
}
