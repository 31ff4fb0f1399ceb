"use strict";
// The index of all runs: search, filter, sort, and two runs side by side. It asks for news every two seconds.

(() => {
  const ROWS_MAX = 300;
  // So many rows fill a screen. The others follow once these are visible.
  const ROWS_FIRST = 40;
  const COMMITS_MAX = 20;
  const CAMPAIGNS_MAX = 10;
  const search = document.getElementById("search");
  const body = document.querySelector("#runs tbody");
  const chosen = new Set();
  let runs = [];
  let sortedBy = { name: "folder", direction: -1 };

  const element = (name, attributes = {}, ...children) => {
    const made = document.createElement(name);
    for (const [key, value] of Object.entries(attributes)) made.setAttribute(key, value);
    made.append(...children);
    return made;
  };
  const started = (run) => {
    const [, year, month, day, hour, minute, second] = run.folder.match(/(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)[^/]*$/) ?? [];
    return year ? `${year}-${month}-${day} ${hour}:${minute}:${second}` : run.folder;
  };
  const address = (path) => `/run/${path.split("/").map(encodeURIComponent).join("/")}`;
  const happened = (run) => run.story?.headline ?? run.reason ?? (run.verdict === "valid" ? `${run.ops.ok} operations ok` : "");
  const textOf = (run) => [run.folder, run.verdict, run.flaw ?? "", run.commit, run.world, happened(run)].join(" ").toLowerCase();
  const sortKey = (run) => {
    if (sortedBy.name === "folder") return run.started;
    const value = run[sortedBy.name];
    return Array.isArray(value) ? value.join() : value;
  };

  function row(run) {
    const box = element("input", { type: "checkbox", "aria-label": `Compare ${run.folder}` });
    box.checked = chosen.has(run.folder);
    box.addEventListener("change", () => {
      if (box.checked) chosen.add(run.folder);
      else chosen.delete(run.folder);
      document.getElementById("compare").disabled = chosen.size !== 2;
    });
    const link = element("a", { href: `${address(run.folder)}/` }, run.started);
    const cells = [box, link, element("span", { class: `verdict ${run.verdict}` }, run.verdict), run.system, run.workload];
    cells.push(run.nemesis.join(" + "), run.seed, happened(run) + (run.flaw ? ` (known bug ${run.flaw})` : ""));
    return element("tr", {}, ...cells.map((cell) => element("td", {}, cell)));
  }

  function show() {
    const { text, verdict } = Object.fromEntries(new FormData(search));
    const words = text.toLowerCase().split(/\s+/);
    const matching = runs.filter((run) => (!verdict || run.verdict === verdict) && words.every((word) => run.text.includes(word)));
    matching.sort((a, b) => {
      const [x, y] = [sortKey(a), sortKey(b)];
      return (x < y ? -1 : x > y ? 1 : 0) * sortedBy.direction;
    });
    for (const button of document.querySelectorAll("#runs [data-sort]")) {
      const order = sortedBy.direction > 0 ? "ascending" : "descending";
      button.parentElement.setAttribute("aria-sort", button.dataset.sort === sortedBy.name ? order : "none");
    }
    body.replaceChildren(...matching.slice(0, ROWS_FIRST).map(row));
    clearTimeout(show.others);
    show.others = setTimeout(() => body.append(...matching.slice(ROWS_FIRST, ROWS_MAX).map(row)), 50);
    const shown = matching.length > ROWS_MAX ? `, the first ${ROWS_MAX} are shown` : "";
    document.getElementById("count").textContent = `${matching.length} of ${runs.length} runs${shown}`;
    showCommits(matching);
  }

  const line = (name, cells) => element("tr", {}, ...cells.map((cell) => element(name, {}, cell)));

  // Shares of valid, unknown and invalid runs, with their numbers as text for readers.
  function bar(counts) {
    const parts = ["invalid", "unknown", "valid"].filter((verdict) => counts[verdict] > 0);
    const text = parts.map((verdict) => `${counts[verdict]} ${verdict}`).join(", ");
    const piece = (verdict) => element("i", { style: `flex: ${counts[verdict]}; background: var(--${verdict})` });
    return element("span", {}, element("span", { class: "bar", "aria-hidden": "true" }, ...parts.map(piece)), text || "none yet");
  }

  const median = (numbers) => numbers.sort((a, b) => a - b)[numbers.length >> 1];

  // How runs ended and how fast they were, by the commit they were made with; the latest commit first.
  function showCommits(matching) {
    const commits = new Map();
    for (const run of matching) {
      if (!run.commit) continue;
      if (!commits.has(run.commit)) commits.set(run.commit, { first: run.started, last: run.started, valid: 0, invalid: 0, unknown: 0, p99s: [] });
      const of = commits.get(run.commit);
      if (run.verdict in of) of[run.verdict] += 1;
      if (run.started < of.first) of.first = run.started;
      if (run.started > of.last) of.last = run.started;
      if (run.p99_ms !== null) of.p99s.push(run.p99_ms);
    }
    const rows = [...commits].sort(([, a], [, b]) => (a.last < b.last ? 1 : -1)).slice(0, COMMITS_MAX);
    const heads = ["Commit", "First run", "Last run", "Results", "p99 in ms without faults, median of the runs"];
    const cells = ([commit, of]) => [element("code", {}, commit), of.first, of.last, bar(of), of.p99s.length ? median(of.p99s).toFixed(2) : "–"];
    document.getElementById("by-commit").hidden = rows.length === 0;
    document.getElementById("commits").replaceChildren(line("th", heads), ...rows.map((row) => line("td", cells(row))));
  }

  function showCampaigns(campaigns) {
    document.getElementById("campaigns").hidden = campaigns.length === 0;
    const cells = (campaign) => {
      const time = started({ folder: campaign.name });
      const link = campaign.page ? element("a", { href: address(campaign.page) }, time) : time;
      const kind = campaign.searched ? `search of ${campaign.searched.join(", ")}` : campaign.kind;
      return [link, kind, campaign.state, String(campaign.runs), bar(campaign)];
    };
    const rows = campaigns.slice(0, CAMPAIGNS_MAX).map((campaign) => line("td", cells(campaign)));
    document.querySelector("#campaigns table").replaceChildren(line("th", ["Time", "Kind", "State", "Runs", "Results"]), ...rows);
  }

  function showFindings(findings) {
    document.getElementById("findings").hidden = findings.length === 0;
    const cells = ({ name, folder, state, open, system, needs, headline }) => [
      folder ? element("a", { href: address(`${folder}/report.html`) }, name) : name,
      element("span", { class: open ? "invalid" : "valid" }, state),
      system,
      needs,
      headline,
    ];
    const rows = findings.toSorted((one, other) => other.open - one.open).map((finding) => line("td", cells(finding)));
    document.querySelector("#findings table").replaceChildren(line("th", ["Name", "State", "System", "Needs", "What happened"]), ...rows);
  }

  async function refresh() {
    const answer = await fetch("/runs.json", { headers: refresh.version ? { "If-None-Match": refresh.version } : {} });
    if (answer.status === 304) return;
    refresh.version = answer.headers.get("ETag");
    const all = await answer.json();
    runs = all.runs.map((run) => ({ ...run, started: started(run), text: textOf(run) }));
    showFindings(all.findings);
    showCampaigns(all.campaigns);
    show();
  }

  document.querySelector("#runs thead").addEventListener("click", (event) => {
    const name = event.target.dataset.sort;
    if (!name) return;
    sortedBy = { name, direction: sortedBy.name === name ? -sortedBy.direction : 1 };
    show();
  });
  document.getElementById("compare").addEventListener("click", () => {
    const frames = [...chosen].map((folder) => element("iframe", { src: `/run/${folder}/`, title: folder }));
    const pair = document.getElementById("pair");
    pair.hidden = false;
    pair.replaceChildren(...frames);
    pair.scrollIntoView();
  });
  search.addEventListener("input", show);
  search.addEventListener("submit", (event) => event.preventDefault());
  refresh();
  setInterval(refresh, 2000);
})();
