// The rules of "scripts/lint javascript"
'use strict';

const js = require('@eslint/js');
const globals = require('globals');

const IN_BROWSER = ['src/http/page.js', 'scripts/manual/search.js'];

module.exports = [
  { files: ['**/*.js', 'scripts/manual/check'], rules: js.configs.recommended.rules },
  { files: IN_BROWSER, languageOptions: { sourceType: 'script', globals: globals.browser } },
  { ignores: IN_BROWSER, languageOptions: { sourceType: 'commonjs', globals: globals.node } },
];
