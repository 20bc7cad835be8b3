import js from "@eslint/js";
import globals from "globals";
import typescript from "typescript-eslint";

const consoleFiles = "node/ports/admin/console/**";

export default [
  js.configs.recommended,
  ...typescript.configs.strict.map((config) => ({ ...config, files: ["**/*.ts"] })),
  { ignores: [consoleFiles], languageOptions: { globals: globals.node } },
  // The tests of the console hand functions to the browser.
  { files: [consoleFiles, "tests/console/**"], languageOptions: { globals: globals.browser } },
];
