// The patterns are relative to the repository's root, where .ci/lint-scripts runs eslint.

import js from '@eslint/js';
import globals from 'globals';
import theme from './theme.mjs';

export default [
    { ...js.configs.recommended, ignores: ['**/*.css'] },
    ...theme,
    { files: ['book/**', 'exercises/raft/grader/**'], languageOptions: { globals: globals.browser } },
    { ignores: ['book/**', 'exercises/raft/grader/**'], languageOptions: { globals: globals.node } },
    // These checks run in Node, and pass functions to the browser.
    { files: ['tools/browser/**'], languageOptions: { globals: globals.browser } },
];
