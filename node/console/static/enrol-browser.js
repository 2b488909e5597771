// The page that enrols a browser, and that signs an enrolled one in without a click.
import { Refusal, enrol, enrolled, signIn } from "./browser-key.js";

const form = document.getElementById("enrol"), texts = form.dataset;
const report = (text) => Object.assign(document.getElementById("problem"), { textContent: text, hidden: !text });
const failed = (e) => report(e instanceof Refusal ? e.message : texts.failed.replace("{}", e.message));

async function enter() {
  if (!(await signIn())) throw new Refusal(texts.revoked);
  location.replace(texts.next);
}

// The code is in the fragment of a link, which reaches no server's log.
function takeCode() {
  if (location.hash) form.elements.code.value = location.hash.slice(1);
  history.replaceState(null, "", location.pathname + location.search);
}

async function start() {
  if (!window.isSecureContext) return report(texts.insecure);
  try {
    if (!("signIn" in texts)) takeCode();
    else if (await enrolled()) return await enter();
  } catch (e) {
    failed(e);
  }
  form.hidden = false;
}

form.addEventListener("submit", async (e) => {
  e.preventDefault();
  if (form.hasAttribute("aria-busy")) return;
  form.setAttribute("aria-busy", "true");
  report("");
  await enrol(form.elements.code.value, form.elements.name.value).then(enter).catch(failed);
  form.removeAttribute("aria-busy");
});
addEventListener("hashchange", takeCode);
start();
