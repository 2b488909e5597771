// Searches all pages of the catalogue. The rows come as a script, which also loads from a folder without a web server.
"use strict";
const form = document.querySelector("form"), note = document.querySelector("[role=status]"), table = document.querySelector("tbody");
const ownRows = [...table.rows], mostShown = 500, rows = [];
const fold = (text) => text.normalize("NFKC").toLowerCase().replace(/[^\p{L}\p{N}\p{Co}]/gu, "");
let loaded;

function addRows(page) {
  for (const cells of page) rows.push({ cells, text: cells.map(fold).join(" ") });
}

function search() {
  const words = form.elements[0].value.split(/\s+/).map(fold).filter(Boolean);
  document.getElementById("pages").hidden = words.length > 0;
  table.textContent = note.textContent = "";
  if (!words.length) return table.append(...ownRows);
  const found = rows.filter((row) => words.every((word) => row.text.includes(word)));
  for (const { cells } of found.slice(0, mostShown)) {
    const row = table.insertRow();
    for (const cell of cells) row.insertCell().textContent = cell;
  }
  note.textContent = note.dataset.found.replace("#", found.length) + (found.length > mostShown ? note.dataset.first.replace("#", mostShown) : "");
}

form.hidden = false;
form.addEventListener("submit", (e) => {
  e.preventDefault();
  loaded = loaded || new Promise((onload, onerror) => document.head.append(Object.assign(document.createElement("script"), { src: "rows.js", onload, onerror })));
  loaded.then(search, () => {
    loaded = null;
    note.textContent = note.dataset.failed;
  });
});
