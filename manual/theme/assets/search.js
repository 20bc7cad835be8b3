// Lets the theme's search work from file://. The theme reads window.__search when it starts.
/* global window, document */

{
  // The last word of a query also matches as a prefix, and rare words score more. Repeating the
  // query gives exact matches more weight, so that Client::get comes before Client::get_many.
  const EXACT_WEIGHT = 8;
  // The index keeps all words, because `get`, `of` and `with` are also names. A query drops these
  // words if they stand alone, unless it has no others.
  const SMALL_WORD = /^(an?|and|are|as|at|by|do|for|from|how|i|in|is|it|of|on|or|the|to|with)$/i;
  const mainWords = query =>
    query.split(/\s+/).filter(word => !SMALL_WORD.test(word)).join(" ").trim() || query;
  const indexUrl = new URL("../search/coterie-index.js", document.currentScript.src);
  const input = document.forms.search.query;

  // The index is large, so it is loaded only when the reader begins a search.
  const index = new Promise(resolve => {
    const load = () => {
      const script = document.createElement("script");
      script.src = indexUrl;
      script.onload = () => resolve(window.searchIndex);
      document.head.append(script);
    };
    if (document.activeElement === input || new URL(document.URL).searchParams.has("q")) load();
    else input.addEventListener("focus", load, {once: true});
  });

  window.__search = {
    index,
    worker: URL.createObjectURL(new Blob([window.searchWorker], {type: "text/javascript"})),
    // Splits a query like the index. The search would take the colons of Client::get for syntax.
    transform: query => `${mainWords(query)} `.repeat(EXACT_WEIGHT).replace(/\W+/g, " ").trim(),
  };

  // The theme listens only for keys, so it would miss a text that is pasted with the mouse.
  input.addEventListener("input", () => input.dispatchEvent(new Event("keyup")));
}
