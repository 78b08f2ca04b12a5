// Decides when the page is rendered: at once for input, and at a limited rate for new data.

const MIN_PAUSE_MS = 200;
let renderer = () => {};
let timer = null;
let earliest = 0;

export function render() {
  clearTimeout(timer);
  timer = null;
  const start = performance.now();
  renderer();
  const end = performance.now();
  // A busy cluster leaves the browser three quarters of its time.
  earliest = end + Math.max(MIN_PAUSE_MS, 3 * (end - start));
}

export function renderSoon() {
  if (timer === null && !document.hidden) timer = setTimeout(render, earliest - performance.now());
}

export function setRenderer(next) {
  renderer = next;
  setInterval(renderSoon, 1000); // Ages and graphs move with the clock.
  document.addEventListener('visibilitychange', renderSoon);
  render();
}
