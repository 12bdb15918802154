module.exports = [
  require('@eslint/js').configs.recommended,
  {
    rules: {
      'no-undef': 'off', // tsc knows the names of the browser and of Node.js.
      'eqeqeq': 'error',
      'prefer-const': 'error',
      'no-eval': 'error',
      'no-new-func': 'error',
      'max-len': ['error', 140],
      'max-lines': ['error', 500],
      'no-restricted-properties': ['error', ...['innerHTML', 'outerHTML', 'insertAdjacentHTML', 'srcdoc'].map(property => ({ property }))],
    },
  },
];
