// What pages gain with JavaScript. Inputs for files have no name here, so no form sends them.
import { digests, signer } from "./digest.js";

const all = (selector) => document.querySelectorAll(selector);

// Live parts are replaced, but not under somebody's hands. A window that nobody sees holds no connection.
let events, over = !all("[data-live]").length;
function follow() {
  events?.close();
  if (over || document.hidden) return;
  events = new EventSource(location.href);
  events.addEventListener("page", (e) => {
    const page = new DOMParser().parseFromString(e.data, "text/html");
    for (const part of all("[data-live]")) {
      const next = page.getElementById(part.id);
      if (next && next.dataset.stage !== part.dataset.stage) location.reload();
      else if (next && !next.isEqualNode(part) && !part.contains(document.activeElement)) part.replaceChildren(...next.childNodes);
    }
  });
  const end = () => {
    events.close();
    over = true;
    document.getElementById("stale").hidden = false;
  };
  events.addEventListener("end", end);
  events.addEventListener("error", end);
}
document.addEventListener("visibilitychange", follow);
follow();

// A form that is on its way says so, and is not sent twice. After a download the page stays: the answer's cookie tells that it has begun.
const lastDownload = () => document.cookie.match(/dengbei-download=\w+/)?.[0];
for (const form of all("form[method=post]")) {
  let watch;
  const ready = () => {
    clearInterval(watch);
    form.removeAttribute("aria-busy");
  };
  form.addEventListener("submit", (e) => {
    if (form.hasAttribute("aria-busy")) return e.preventDefault();
    form.setAttribute("aria-busy", "true");
    const before = lastDownload();
    watch = setInterval(() => lastDownload() !== before && ready(), 200);
  });
  addEventListener("pageshow", ready);
}

// fill has a field follow from the files of an input. Until it does, the form cannot be sent.
function fill(input, field, make) {
  let latest;
  input.addEventListener("change", async (turn) => {
    latest = turn;
    field.value = "";
    input.setCustomValidity("…");
    input.form.setAttribute("aria-busy", "true");
    const [value, problem] = await make().then((value) => [value, ""], (e) => ["", e.message]);
    if (latest !== turn) return;
    field.value = value;
    input.form.removeAttribute("aria-busy");
    input.setCustomValidity(problem);
    input.reportValidity();
  });
}

for (const input of all("[data-digest]")) {
  input.parentElement.hidden = false;
  fill(input, input.form.elements[input.dataset.digest], async () => {
    const found = new Set();
    for (const file of input.files) found.add((await digests(file, ["sha256"])).sha256);
    return [...found].join(" ");
  });
}

for (const field of all("[data-statement]")) {
  const input = document.getElementById("key");
  fill(input, field, async () => (await signer(input))(field.dataset.statement));
  if (input.type !== "file") input.dispatchEvent(new Event("change")); // an enrolled browser has its key already
}

for (const button of all("[data-print]")) {
  button.hidden = false;
  button.addEventListener("click", () => print());
}

// Going back restores what was typed, which a link to the form would not.
for (const button of all("[data-back]")) {
  button.hidden = history.length < 2;
  button.addEventListener("click", () => history.back());
}

document.querySelector("nav [aria-current]")?.scrollIntoView({ block: "nearest", inline: "center" });

// Going back to the answer to a form asks for its page anew. The browser would offer to send the form again, or show an error.
history.replaceState(history.state, "", location.href);

// A paper's QR code has the number and the verification code in its fragment, which reaches no log.
function checkPaper() {
  const form = document.getElementById("check"), [number, code] = location.hash.slice(1).split("/");
  if (!form || !code) return;
  history.replaceState(null, "", location.pathname + location.search);
  form.elements.number.value = number;
  form.elements.code.value = code;
  form.submit();
}
addEventListener("hashchange", checkPaper);
checkPaper();
