// Keeps each element with `data-live` up to date, and presses buttons without leaving the page.

const REFRESH_MS = 400;
const problem = document.querySelector("#problem");
const slider = document.querySelector("#at");
let latestRequest = 0;

function report(text) {
  if (problem.textContent !== text) problem.textContent = text;
  document.body.classList.toggle("offline", text !== "");
}

/** Returns the text of the response, or reports why there is none. */
async function request(url, method) {
  try {
    const response = await fetch(url, { method });
    const text = await response.text();
    if (response.ok) return text;
    report(text);
  } catch {
    report("The node does not answer. The page continues when it is back.");
  }
}

async function refresh() {
  const number = ++latestRequest;
  const text = await request(location.href, "GET");
  if (text === undefined || number !== latestRequest) return;
  const parts = new DOMParser().parseFromString(text, "text/html").querySelectorAll("[data-live]");
  document.querySelectorAll("[data-live]").forEach((part, index) => {
    if (!part.isEqualNode(parts[index])) part.replaceChildren(...parts[index].childNodes);
  });
  slider?.setAttribute("aria-valuetext", slider.labels[0].textContent);
  report("");
}

if (slider) {
  slider.addEventListener("input", () => {
    history.replaceState(null, "", `?at=${slider.value}`);
    refresh();
  });
} else {
  document.addEventListener("submit", (event) => {
    event.preventDefault();
    request(event.submitter.formAction, "POST");
  });
  for (;;) {
    await new Promise((resolve) => setTimeout(resolve, REFRESH_MS));
    await refresh();
  }
}
