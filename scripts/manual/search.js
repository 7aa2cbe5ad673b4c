// Adjusts the search of the theme Material.  hooks.py loads this into each page.
/* global __index, __worker */

var __search = {
  // Material 8 splits a query only at blanks and hyphens, and takes "ERROR:" for the name of a field.
  // Without its prefix, the name of a setting does not match each title that has "pgraft".
  transform: (query) => query.replace(/\bpgraft\./g, "").replace(/[\s\-.,:;=/()"+~^]+/g, " ").trim(),
};

// A page that was opened from a file gets the index and the worker from a script.
if (location.protocol === "file:") {
  document.write(`<script src="${new URL("search_index.js", document.currentScript.src)}"></script>`);
  Object.defineProperty(__search, "index", { get: () => Promise.resolve(__index) });
  window.Worker = class extends Worker {
    constructor() {
      super(URL.createObjectURL(new Blob([__worker], { type: "text/javascript" })));
    }
  };
}
