// Finds the files that a user has chosen or dropped. Each comes with its `path` below the folder
// that the page shows.

export const filesOfInput = input =>
  [...input.files].map(file => ({file, path: file.webkitRelativePath || file.name}));

async function filesBelow(entry) {
  if (entry.isFile) {
    const file = await new Promise((resolve, reject) => entry.file(resolve, reject));
    return [{file, path: entry.fullPath.slice(1)}];
  }
  const reader = entry.createReader();
  const found = [];
  // Each call returns only some entries of a folder.
  for (;;) {
    const entries = await new Promise((resolve, reject) => reader.readEntries(resolve, reject));
    if (entries.length === 0) return found.flat();
    found.push(...await Promise.all(entries.map(filesBelow)));
  }
}

/** Call this while the drop event runs, because the browser empties `transfer` afterwards. */
export async function filesOfDrop(transfer) {
  const found = [...transfer.items].filter(item => item.kind === "file").map(item => {
    const entry = item.webkitGetAsEntry();
    const file = item.getAsFile();
    return entry ? filesBelow(entry) : [{file, path: file.name}];
  });
  return (await Promise.all(found)).flat();
}
