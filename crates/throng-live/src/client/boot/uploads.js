// Gives a page's listed files to its next view. The files of the previous view have ended with it.

// The client keeps the changes of a locked element in a copy, under this key.
const LOCKED_COPY = "data-phx-ref-lock";

function recoverUploads(liveSocket) {
  const newView = liveSocket.newRootView.bind(liveSocket);
  liveSocket.newRootView = (...args) => {
    const view = newView(...args);
    resendAfterJoins(view, liveSocket.socket, rememberChoices(view));
    return view;
  };
}

// The client forgets a file when it is sent. Returns a function that removes an input's files from this
// memory, and gives those that the view lists or has not heard of yet.
function rememberChoices(view) {
  const chosen = new Map();
  const answeredRefs = new Set();
  function takeFiles(input) {
    const files = chosen.get(input.name) ?? [];
    chosen.delete(input.name);
    const listed = listedRefs(input);
    return files.filter((file) => listed.includes(file._phxRef) || !answeredRefs.has(file._phxRef));
  }

  view.el.addEventListener("input", ({ target: input }) => {
    if (!input.hasAttribute("data-listed-refs")) return;
    const offered = [...input.files, ...(input.phxPrivate?.files ?? [])];
    const added = offered.filter((file) => file.size > 0 && file._phxRef === undefined);
    const files = [...new Set([...takeFiles(input), ...added])];
    chosen.set(input.name, input.multiple || added.length === 0 ? files : [added[0]]);
  });

  const push = view.pushWithReply.bind(view);
  view.pushWithReply = (lock, event, payload) => {
    const reply = push(lock, event, payload);
    for (const { ref } of Object.values(payload.uploads ?? {}).flat()) {
      reply.then(({ type }) => type === "ok" && answeredRefs.add(ref));
    }
    return reply;
  };
  return takeFiles;
}

function listedRefs(input) {
  const inCopy = input.form?.phxPrivate?.[LOCKED_COPY]?.querySelector(`#${CSS.escape(input.id)}`);
  const newest = inCopy?.phxPrivate?.[LOCKED_COPY] ?? inCopy ?? input;
  return newest.dataset.listedRefs.split(",");
}

function resendAfterJoins(view, socket, takeFiles) {
  const showJoin = view.applyJoinPatch.bind(view);
  let connection;
  view.applyJoinPatch = (...args) => {
    const hasCrashed = connection === socket.establishedConnections;
    connection = socket.establishedConnections;
    const copies = new Map();
    for (const input of view.el.querySelectorAll("input[data-listed-refs]")) {
      // A view that crashes even on the entry with the error would do so without end.
      const isFatal = (file) => hasCrashed && file.isInterrupted && !listedRefs(input).includes(file._phxRef);
      const files = takeFiles(input).filter((file) => !isFatal(file));
      if (files.length > 0) copies.set(input.name, files.map((file) => copyFile(file, hasCrashed)));
      resetUpload(input);
    }
    showJoin(...args);
    for (const [name, files] of copies) view.dispatchUploads(null, name, files);
  };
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
