// Time series for the graphs. The cluster keeps no history, so they begin when the tab is opened.

export const WINDOW_MS = 15 * 60 * 1000;
const STEP_MS = 2000;
const GAP_MS = 90000;

const all = new Map(JSON.parse(sessionStorage.getItem('history') ?? '[]'));

// Points are { x: milliseconds, y }. A null y interrupts the line.
export const series = key => all.get(key) ?? [];

export function record(key, y) {
  if (!all.has(key)) all.set(key, []);
  const points = all.get(key);
  const last = points.at(-1);
  const x = Date.now();
  if (last && x - last.x < (last.y === y ? STEP_MS : STEP_MS / 4)) return;
  if (last && x - last.x > GAP_MS) points.push({ x: last.x + 1, y: null });
  points.push({ x, y });
}

setInterval(() => {
  for (const [key, points] of all) {
    const first = points.findIndex(point => point.x > Date.now() - WINDOW_MS);
    if (first < 0) all.delete(key);
    else points.splice(0, first);
  }
}, 30000);

addEventListener('pagehide', () => {
  try {
    sessionStorage.setItem('history', JSON.stringify([...all]));
  } catch {
    /* The history exceeds the quota; it starts again after a reload. */
  }
});
