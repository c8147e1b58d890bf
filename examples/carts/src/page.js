// Sends the form without leaving the page, and shows what other programs and visitors change.

const problem = document.querySelector("#problem");
const OFFLINE = "The program does not answer. Start it again, and this page continues.";
let [sent, shown] = [0, 0];

async function load(url, options) {
  const number = ++sent;
  try {
    const response = await fetch(url, options);
    const text = await response.text();
    if (options || problem.textContent === OFFLINE) problem.textContent = response.ok ? "" : text;
    if (response.ok && number > shown) show(text, number);
  } catch {
    if (problem.textContent !== OFFLINE) problem.textContent = OFFLINE;
  }
}

function show(html, number) {
  const fresh = new DOMParser().parseFromString(html, "text/html").querySelectorAll("[data-live]");
  shown = number;
  document.querySelectorAll("[data-live]").forEach((element, index) => {
    if (element.textContent !== fresh[index].textContent) element.textContent = fresh[index].textContent;
  });
}

document.addEventListener("submit", (event) => {
  event.preventDefault();
  load(event.submitter.formAction, { method: "POST" });
});

for (;;) {
  await new Promise((resolve) => setTimeout(resolve, 500));
  await load("/");
}
