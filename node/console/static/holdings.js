// The holdings screen keeps its ticks and its place in the list while previews change.
const screen = document.getElementById("holdings"), all = document.getElementById("all");

async function preview(link) {
  const page = new DOMParser().parseFromString(await (await fetch(link.href)).text(), "text/html");
  const pane = document.getElementById("preview");
  pane.replaceChildren(...page.getElementById("preview").childNodes);
  pane.scrollTop = 0;
  screen.className = page.getElementById("holdings").className;
  screen.querySelector("tbody[aria-current]")?.removeAttribute("aria-current");
  link.closest("tbody")?.setAttribute("aria-current", "true");
  history.replaceState(null, "", link.href);
  if (screen.className) pane.scrollIntoView({ block: "nearest" });
}

// One after another: each view is logged, so each is shown.
let shown = Promise.resolve();
screen.addEventListener("click", (e) => {
  const link = e.target.closest("[data-preview]") ?? e.target.closest("td:not(:first-child)")?.closest("tbody").querySelector("[data-preview]");
  if (!link || e.ctrlKey || e.metaKey || e.shiftKey || !link.contains(e.target) && String(getSelection())) return;
  e.preventDefault();
  shown = shown.then(() => preview(link)).catch(() => location.assign(link.href));
});

// Without a script, the box in the heading itself sends all items of the page.
const boxes = [...screen.querySelectorAll("td [name=items]")];
all?.removeAttribute("name");
screen.addEventListener("change", (e) => {
  if (e.target === all) for (const box of boxes) box.checked = all.checked;
  else if (all) all.checked = boxes.every((box) => box.checked);
});

const tree = document.getElementById("tree");
tree.scrollTop = (tree.querySelector("[aria-current]")?.offsetTop ?? 0) - tree.clientHeight / 3;
