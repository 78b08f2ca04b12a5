// Quantities, durations and counts as text.

const SUFFIXES = {
  n: 1e-9,
  u: 1e-6,
  m: 1e-3,
  k: 1e3,
  M: 1e6,
  G: 1e9,
  T: 1e12,
  P: 1e15,
  E: 1e18,
  Ki: 2 ** 10,
  Mi: 2 ** 20,
  Gi: 2 ** 30,
  Ti: 2 ** 40,
  Pi: 2 ** 50,
  Ei: 2 ** 60,
};

// A Kubernetes quantity such as "250m" or "1.5Gi" as a number. A missing one is 0.
export function quantity(text = '0') {
  const [, digits, suffix] = String(text).match(/^(.*?)([numkMGTPE]|[KMGTPE]i)?$/);
  return Number(digits) * (SUFFIXES[suffix] ?? 1);
}

const WHOLE = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });
const SHORT = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 });

export const number = value => (Math.abs(value) >= 100 ? WHOLE : SHORT).format(value);
export const percent = value => (value > 0 && value < 1 ? '<1%' : `${WHOLE.format(value)}%`);
export const count = (value, noun) => `${number(value)} ${noun}${value === 1 ? '' : 's'}`;
export const sum = (items, valueOf) => items.reduce((total, item) => total + valueOf(item), 0);

export function cores(value) {
  if (value === 0) return '0';
  if (value < 0.001) return `${Number((value * 1000).toFixed(2))}m`;
  return value < 1 ? `${Math.round(value * 1000)}m` : count(value, 'core');
}

export function bytes(value) {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];
  const power = Math.min(Math.max(Math.floor(Math.log2(value) / 10), 0), units.length - 1);
  return value === 0 ? '0' : `${number(value / 1024 ** power)} ${units[power]}`;
}

export function duration(ms) {
  const seconds = Math.max(Math.floor(ms / 1000), 0);
  if (seconds < 120) return `${seconds}s`;
  if (seconds < 7200) return `${Math.floor(seconds / 60)}m`;
  if (seconds < 172800) return `${Math.floor(seconds / 3600)}h`;
  return `${Math.floor(seconds / 86400)}d`;
}

export const age = time => (time ? duration(Date.now() - Date.parse(time)) : '');
export const ago = time => (time ? `${age(time)} ago` : '');
