// The tools above a paper: it shows what is ticked at once, so that this is what gets printed.
const button = document.getElementById("print");
button.hidden = false;
button.addEventListener("click", () => print());
document.querySelector("#tools form")?.addEventListener("change", (e) => e.currentTarget.submit());
addEventListener("pageshow", () => document.querySelector("#tools form")?.reset());
