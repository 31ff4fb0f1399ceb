// The run as the page knows it. Times are microseconds since the load began.

const run = JSON.parse(document.getElementById("run").textContent);

const OUTCOMES = ["ok", "failed", "outcome unknown", "never answered"];
const OUTCOME_COLOURS = ["ok", "fail", "unknown", "unknown"];

const DIGITS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

// The numbers in a text: each character holds five bits, the lowest first, and one more bit as long as the number goes on.
function numbersOf(text, count) {
  const digits = new Uint8Array(128);
  for (let digit = 0; digit < 64; digit += 1) digits[DIGITS.charCodeAt(digit)] = digit;
  const numbers = new Float64Array(count);
  let index = 0;
  let unit = 1;
  for (let i = 0; i < text.length; i += 1) {
    const digit = digits[text.charCodeAt(i)];
    numbers[index] += (digit % 32) * unit;
    if (digit > 31) unit *= 32;
    else {
      index += 1;
      unit = 1;
    }
  }
  return numbers;
}

// The operations in columns, as absolute numbers.
const ops = (() => {
  const columns = run.operations;
  const count = columns.value.length;
  const numbers = (name) => numbersOf(columns[name], count);
  const sums = (list) => list.map(((sum) => (number) => (sum += number))(0));
  const [at, took, kind, process] = [sums(numbers("at")), numbers("took"), numbers("kind"), numbers("process")];
  return {
    count,
    at,
    end: at.map((time, i) => (took[i] === 0 ? run.end : time + took[i] - 1)),
    event: sums(numbers("event")),
    outcome: kind.map((number) => number % 4),
    f: kind.map((number) => number >> 2),
    process,
    client: process.map((number) => number % run.clients),
    key: numbers("key").map((number) => number - 1),
    node: numbers("node").map((number) => number - 1),
    value: columns.value,
  };
})();

const seconds = (micros, digits = 3) => `${(micros / 1e6).toFixed(digits)} s`;

// The first index in a sorted array, or with a sorted key, that is not below `wanted`.
function lowerBound(length, keyAt, wanted) {
  let from = 0;
  let to = length;
  while (from < to) {
    const middle = (from + to) >> 1;
    if (keyAt(middle) < wanted) from = middle + 1;
    else to = middle;
  }
  return from;
}

const operationOfEvent = (event) => {
  const index = lowerBound(ops.count, (i) => ops.event[i], event);
  return ops.event[index] === event ? index : -1;
};

// The line of the journal that has the call; of a history without a journal, the number of the event.
const lineOf = (i) => ops.event[i] + (run.first_line ?? 0);

// A value in words: `t7`, or `[.., t5, t6, t7] (23 values)`.
function valueText(value) {
  if (!Array.isArray(value)) return String(value);
  const [count, last] = value;
  return count <= 3 ? `[${last}]` : `[.., ${last}] (${count} values)`;
}

function operationText(i) {
  const name = run.functions[ops.f[i]];
  const value = valueText(ops.value[i]);
  const isQuestion = ["read", "get", "dequeue", "contains"].includes(name);
  if (isQuestion) return ops.outcome[i] === 0 ? `${name} = ${value || "null"}` : name;
  return value ? `${name} ${value}` : name;
}

function element(name, attributes = {}, ...children) {
  const made = document.createElement(name);
  for (const [key, value] of Object.entries(attributes)) made.setAttribute(key, value);
  made.append(...children);
  return made;
}
