// The rules for the examples. ESLint checks only files below its working directory, so it is started there.
import { defineConfig } from "eslint/config";
import tseslint from "typescript-eslint";

export default defineConfig({ files: ["**/*.{js,ts,tsx}"], extends: [tseslint.configs.strict] });
