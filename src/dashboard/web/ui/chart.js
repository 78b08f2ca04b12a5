// Graphs over time, drawn by Chart.js.
import { bytes, cores, percent } from '../lib/format.js';
import { series, WINDOW_MS } from '../lib/history.js';
import { state } from '../lib/state.js';
import { recordUsage, whyNoUsage } from '../lib/usage.js';
import { h } from './dom.js';

const { Chart } = globalThis;
const MIN_SPAN_MS = 30000;
const drawn = new WeakMap(); // What each canvas shows, to skip redundant updates.
const clock = new Intl.DateTimeFormat(undefined, { timeStyle: 'medium', hourCycle: 'h23' });

function timeTicks(axis) {
  const step = 1000 * ([10, 30, 60, 120].find(s => (axis.max - axis.min) / s < 5000) ?? 300);
  axis.ticks = [];
  const start = axis.min + 0.03 * (axis.max - axis.min); // A label at the edge would be cut off.
  for (let value = Math.ceil(start / step) * step; value <= axis.max; value += step) {
    axis.ticks.push({ value });
  }
}

function valueAxis({ lines, format, whole }, color) {
  const highest = Math.max(0, ...lines.flatMap(line => line.points.map(point => point.y ?? 0)));
  const ticks = { color: color('muted'), maxTicksLimit: 6, callback: value => format(value) };
  if (whole || format === percent) ticks.precision = 0;
  if (format === bytes) ticks.stepSize = 2 ** Math.ceil(Math.log2(Math.max(highest, 4) / 4));
  return {
    min: 0,
    suggestedMax: highest * 1.1 || 1,
    ticks,
    grid: { color: color('line'), drawBorder: false, tickLength: 6, tickColor: 'transparent' },
  };
}

function draw(canvas, spec) {
  const now = Math.ceil(Date.now() / 1000) * 1000;
  const signature = `${now}/${state.theme}/${spec.lines.map(line => line.points.length)}`;
  if (drawn.get(canvas) === signature) return;
  drawn.set(canvas, signature);
  const style = getComputedStyle(canvas);
  const color = name => style.getPropertyValue(`--${name}`).trim();
  Chart.defaults.font = { ...Chart.defaults.font, family: style.fontFamily, size: 11 };
  const first = Math.min(...spec.lines.map(line => line.points[0]?.x ?? now));
  const options = {
    animation: false,
    maintainAspectRatio: false,
    parsing: false,
    interaction: { mode: 'nearest', axis: 'x', intersect: false },
    scales: {
      x: {
        type: 'linear',
        min: Math.max(Math.min(first, now - MIN_SPAN_MS), now - WINDOW_MS),
        max: now,
        grid: { display: false, borderColor: color('line') },
        afterBuildTicks: timeTicks,
        // Fixed padding keeps the plot still while labels move past its edges.
        afterFit: axis => Object.assign(axis, { paddingLeft: 0, paddingRight: 24 }),
        ticks: { color: color('muted'), maxRotation: 0, callback: value => clock.format(value) },
      },
      y: valueAxis(spec, color),
    },
    plugins: {
      legend: { display: false },
      tooltip: {
        displayColors: false,
        callbacks: {
          title: ([item]) => clock.format(item.parsed.x),
          label: item => `${item.dataset.label}: ${spec.format(item.parsed.y)}`,
        },
      },
    },
  };
  const datasets = spec.lines.map(line => ({
    label: line.label,
    data: [...line.points, { x: now, y: line.points.at(-1)?.y ?? null }],
    borderColor: color(line.color),
    backgroundColor: `${color(line.color)}22`,
    fill: !line.dashed,
    borderWidth: line.dashed ? 1.5 : 2,
    borderDash: line.dashed ? [5, 4] : [],
    pointRadius: 0,
    stepped: Boolean(line.stepped),
  }));
  const chart = Chart.getChart(canvas);
  if (!chart) return void new Chart(canvas, { type: 'line', data: { datasets }, options });
  datasets.forEach((dataset, index) => Object.assign(chart.data.datasets[index], dataset));
  chart.options = options;
  chart.update();
}

// spec: { title, value, note, format, whole, missing, lines: [{ label, points, color, dashed,
// stepped }] }. `missing` is the text to show while the first line has no values.
export function graph(spec) {
  const { title, value, note, lines, missing } = spec;
  const hasValues = lines[0].points.some(point => point.y !== null);
  return h(
    'figure.graph',
    h(
      'figcaption',
      h(
        'div',
        h('span.title', title),
        h(
          'div',
          h('strong', value ?? '–'),
          h('span.muted', value === undefined && hasValues ? missing : note),
        ),
      ),
      lines.length > 1 &&
        h(
          'div.legend',
          lines.map(line =>
            h('span', { class: `${line.color} ${line.dashed ? 'dashed' : ''}` }, line.label),
          ),
        ),
    ),
    h(
      'div.plot',
      hasValues
        ? h('canvas', {
            role: 'img',
            'aria-label': `${title} over time, now ${value ?? 'unknown'}`,
            hook: canvas => draw(canvas, spec),
            cleanup: canvas => Chart.getChart(canvas)?.destroy(),
          })
        : h('p.empty', missing),
    ),
  );
}

// The CPU and memory graphs of the series `key`. `usage` is the current sample from `source`.
// `reference` is { cpu, memory, name }: the amounts that usage is compared with.
export function usageGraphs(key, source, usage, reference) {
  if (!source.loading) recordUsage(key, usage);
  const one = (title, name, format, color) =>
    h(
      'section.card',
      graph({
        title,
        format,
        missing: whyNoUsage(source),
        value: usage && format(usage[name]),
        note:
          usage &&
          reference[name] > 0 &&
          `${percent((100 * usage[name]) / reference[name])} of ` +
            `${format(reference[name])} ${reference.name}`,
        lines: [{ label: title, points: series(`${key}/${name}`), color }],
      }),
    );
  return h(
    'div.columns',
    one('CPU', 'cpu', cores, 'blue'),
    one('Memory', 'memory', bytes, 'violet'),
  );
}
