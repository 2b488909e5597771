// Keeps the parts marked data-refresh up to date, and prints the recovery sheet.
async function refresh() {
  try {
    const answer = await fetch(location.pathname);
    const page = new DOMParser().parseFromString(await answer.text(), "text/html");
    for (const part of document.querySelectorAll("[data-refresh]")) {
      const next = page.getElementById(part.id);
      if (next && !next.isEqualNode(part)) part.replaceChildren(...next.childNodes);
    }
  } catch (e) {
    // The node is restarting; the next round asks again.
  }
  setTimeout(refresh, 1500);
}
if (document.querySelector("[data-refresh]")) setTimeout(refresh, 1500);

const button = document.getElementById("print");
if (button) {
  button.hidden = false;
  button.addEventListener("click", () => window.print());
}
