// Sends files again: to the page's next view, and when an upload has room for them.

// The client keeps the changes of a locked element in a copy, under this key.
const LOCKED_COPY = "data-phx-ref-lock";

// The files of each input by its name, because the client forgets a file when it is sent.
const chosenFiles = new Map();
const answeredRefs = new Set();
// The client ignores empty files. They get numbers that it never reaches.
let emptyFileRef = 1e15;
let connectionOfView;

function rememberFiles() {
  document.addEventListener("input", ({ target: input }) => {
    if (!input.hasAttribute("data-listed-refs")) return;
    const offered = [...input.files, ...(input.phxPrivate?.files ?? [])];
    const added = offered.filter((file) => file._phxRef === undefined);
    const files = [...new Set([...takeFiles(input), ...added])];
    chosenFiles.set(input.name, input.multiple || added.length === 0 ? files : [added[0]]);
  });
}

// Forgets an input's files, and returns those that the view lists or has not heard of yet.
function takeFiles(input) {
  const files = chosenFiles.get(input.name) ?? [];
  chosenFiles.delete(input.name);
  const listed = listedRefs(input);
  return files.filter((file) => listed.includes(file._phxRef) || !answeredRefs.has(file._phxRef));
}

function noteAnsweredFiles(payload) {
  for (const { ref } of Object.values(payload.uploads ?? {}).flat()) answeredRefs.add(ref);
}

function addEmptyFiles(payload, inputs) {
  for (const { name } of payload.uploads ? inputs : []) {
    for (const file of chosenFiles.get(name) ?? []) {
      if (file.size > 0 || file._phxRef !== undefined) continue;
      file._phxRef = String((emptyFileRef += 1));
      (payload.uploads[name] ??= []).push({ ref: file._phxRef, name: file.name, type: file.type, size: 0 });
    }
  }
}

function listedRefs(input) {
  const inCopy = input.form?.phxPrivate?.[LOCKED_COPY]?.querySelector(`#${CSS.escape(input.id)}`);
  const newest = inCopy?.phxPrivate?.[LOCKED_COPY] ?? inCopy ?? input;
  return newest.dataset.listedRefs.split(",");
}

// The files of the previous view have ended with it. Returns a function that gives them to the new view.
function takeListedFiles(view, socket) {
  const hasCrashed = connectionOfView === socket.establishedConnections;
  connectionOfView = socket.establishedConnections;
  const copies = new Map();
  for (const input of view.el.querySelectorAll("input[data-listed-refs]")) {
    // A view that crashes even on the entry with the error would do so without end.
    const isFatal = (file) => hasCrashed && file.isInterrupted && !listedRefs(input).includes(file._phxRef);
    const files = takeFiles(input).filter((file) => !isFatal(file));
    if (files.length > 0) copies.set(input.name, files.map((file) => copyFile(file, hasCrashed)));
    resetUpload(input);
  }
  chosenFiles.clear();
  return () => copies.forEach((files, name) => view.dispatchUploads(null, name, files));
}

function repeatWantedFiles(view) {
  for (const [name, files] of chosenFiles) {
    const refs = document.getElementById(name)?.dataset.wantedRefs?.split(",") ?? [];
    const wanted = files.filter((file) => refs.includes(file._phxRef));
    if (wanted.length === 0) continue;
    chosenFiles.set(name, files.filter((file) => !wanted.includes(file)));
    const repeat = (file) => Object.assign(copyFile(file), { meta: () => ({ repeated: true }) });
    view.dispatchUploads(null, name, wanted.map(repeat));
  }
}

// The client sends each `File` only once. After a crash the server only lists it, with an error: the view may
// have taken the file, or crashed because of it.
function copyFile(file, hasCrashed) {
  const copy = new File([file], file.name ?? "", { type: file.type, lastModified: file.lastModified });
  copy.isInterrupted = hasCrashed || file.isInterrupted;
  copy.meta = () => ({ interrupted: copy.isInterrupted });
  return copy;
}

function resetUpload(input) {
  input.value = "";
  if (input.phxPrivate) input.phxPrivate.files = [];
  for (const element of [input, input.form]) delete element?.phxPrivate?.[LOCKED_COPY];
}
