// Puts the panels together.

function showRange() {
  document.getElementById("shown").textContent = `${seconds(view.from)} to ${seconds(view.to)}`;
}

document.getElementById("whole").addEventListener("click", () => view.whole());
document.getElementById("copy").addEventListener("click", async (event) => {
  await navigator.clipboard.writeText(document.getElementById("again").textContent);
  event.target.textContent = "Copied";
});

// A finding of the story shows its moment everywhere.
for (const button of document.querySelectorAll("button.show")) {
  button.addEventListener("click", () => {
    const at = Number(button.dataset.at);
    if (button.dataset.event) view.chosen = operationOfEvent(Number(button.dataset.event));
    view.moment = at;
    view.show(at - 1e6, at + 1e6);
    document.getElementById("overview").scrollIntoView({ behavior: "smooth" });
  });
}

const hasTimeline = ops.count > 0 || run.faults.length > 0 || Object.keys(run.commands).length > 0;
for (const id of ["range", "overview"]) document.getElementById(id).hidden = !hasTimeline;
for (const id of ["clients", "history"]) document.getElementById(id).hidden = ops.count === 0;
if (hasTimeline) drawOverview();
if (ops.count > 0) {
  drawClients();
  drawKey();
}
drawMessages();
drawPositions();
drawValues();
drawEvents();
drawErrors();
view.onChange(showRange);
view.recall();
view.changed();
