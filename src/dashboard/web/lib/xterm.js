// Loads xterm.js on first use, and hides the differences between its versions 3 and 5.

// Version 5 writes <style> elements and style attributes, which the content security policy blocks.
// The policy allows the CSS object model, so the library gets a document whose elements use that.
function createElement(tag) {
  if (tag === 'style') {
    const sheet = new CSSStyleSheet();
    const element = document.createElement('template');
    document.adoptedStyleSheets.push(sheet);
    element.remove = () => {
      document.adoptedStyleSheets = document.adoptedStyleSheets.filter(one => one !== sheet);
    };
    return Object.defineProperty(element, 'textContent', { set: text => sheet.replaceSync(text) });
  }
  const element = document.createElement(tag);
  element.setAttribute = (name, value) => {
    if (name === 'style') element.style.cssText = value;
    else Element.prototype.setAttribute.call(element, name, value);
  };
  return element;
}

const libraryDocument = new Proxy(document, {
  get(target, name) {
    if (name === 'createElement') return createElement;
    return typeof target[name] === 'function' ? target[name].bind(target) : target[name];
  },
});

// xterm.cmake makes vendor/xterm.js from CommonJS modules.
async function loadLibrary() {
  const link = Object.assign(document.createElement('link'), {
    rel: 'stylesheet',
    href: 'vendor/xterm.css',
  });
  const styled = new Promise(resolve => (link.onload = link.onerror = resolve));
  document.head.append(link);
  const [{ default: sources }] = await Promise.all([import('../vendor/xterm.js'), styled]);
  const modules = new Map();
  function load(path) {
    if (!modules.has(path)) {
      const module = { exports: {} };
      const require = name => load(new URL(`${name}.js`, location.origin + path).pathname);
      modules.set(path, module);
      sources[path].call(module.exports, module, module.exports, require, libraryDocument);
    }
    return modules.get(path).exports;
  }
  const library = load('/xterm.js');
  return library.Terminal ?? library;
}

let loaded = null;

// Resolves to a Terminal in `element`. `onInput` gets what the user types.
export async function openTerminal(element, onInput) {
  const Terminal = await (loaded ??= loadLibrary());
  const style = getComputedStyle(element);
  const terminal = new Terminal({
    fontFamily: style.fontFamily,
    fontSize: 13,
    scrollback: 5000,
    theme: { background: '#0b1018', foreground: '#e4e9f2' },
  });
  terminal.open(element);
  if (terminal.onData) terminal.onData(onInput);
  else terminal.on('data', onInput);
  return terminal;
}

// Resizes the terminal to fill `element`. No version has a public way to read the size of a cell.
export function fitTerminal(terminal, element) {
  const { _renderService, renderer } = terminal._core;
  const { css, actualCellWidth, actualCellHeight } = (_renderService ?? renderer).dimensions;
  const { width, height } = css?.cell ?? { width: actualCellWidth, height: actualCellHeight };
  if (!width || !height || !element.clientWidth) return;
  const SCROLL_BAR = 16;
  terminal.resize(
    Math.max(Math.floor((element.clientWidth - SCROLL_BAR) / width), 2),
    Math.max(Math.floor(element.clientHeight / height), 1),
  );
}
