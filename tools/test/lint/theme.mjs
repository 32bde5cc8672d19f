// Checks that the book's theme works in the browsers that "Set up" names. The oldest, Safari 17, is from 2023.

import css from '@eslint/css';
import baseline from 'eslint-plugin-baseline-js';

const THEME = ['book/theme', 'target/lint/faulty/theme'];
const files = (extension) => THEME.map((folder) => `${folder}/**/*.${extension}`);

/** Reports what Safari lacks within a feature, which the compatibility data does not show. */
const safari = {
    create({ report, sourceCode }) {
        const check = (node, isFaulty, message) => isFaulty && report({ loc: node.loc, message });
        return {
            Declaration(node) {
                const value = sourceCode.getText(node.value).trim();
                const siblings = sourceCode.getParent(node).children ?? [];
                const before = siblings[siblings.indexOf(node) - 1]?.property;
                const hasAlternativeText = node.property === 'content' && value.replace(/"[^"]*"/g, '').includes('/');
                check(node, hasAlternativeText && before !== 'content', 'Put a "content" without "/" before this.');
                check(node, node.property === 'user-select' && before !== '-webkit-user-select', 'Put "-webkit-user-select" before this.');
                check(node, node.property === 'text-decoration' && !/^(none|underline|line-through)$/.test(value), 'Use the longhands.');
            },
            Selector(node) {
                check(node, /:has\([+~][^)]*:empty/.test(sourceCode.getText(node)), 'Safari does not notice when that element gains content.');
            },
            'Rule Rule > SelectorList > Selector'(node) {
                check(node, node.children[0].type === 'TypeSelector', 'Begin a nested selector with "&".');
            },
        };
    },
};

export default [
    {
        files: files('js'),
        plugins: { baseline },
        rules: {
            'baseline/use-baseline': ['error', {
                available: 2023,
                // The data lists `window.open` under a feature that phones partly lack.
                includeWebApis: { preset: 'safe', ignore: ['window'] },
                includeJsBuiltins: { preset: 'safe' },
            }],
        },
    },
    {
        files: files('css'),
        language: 'css/css',
        // The parser does not understand every nested rule.
        languageOptions: { tolerant: true },
        plugins: { css, book: { rules: { safari } } },
        rules: {
            'book/safari': 'error',
            // The book reads right without the features that are allowed here, or has a fallback.
            'css/use-baseline': ['error', {
                available: 2023,
                allowAtRules: ['page'],
                allowSelectors: ['details-content', 'selection'],
                allowProperties: [
                    'accent-color', 'content-visibility', 'overscroll-behavior-y', 'paint-order', 'resize',
                    'scroll-initial-target', 'scrollbar-color', 'scrollbar-width', 'user-select',
                ],
            }],
        },
    },
];
