// Line icons on a 24 by 24 grid.
import { h } from './dom.js';

const PATHS = {
  overview: 'M4 4h7v9H4zM15 4h5v5h-5zM15 13h5v7h-5zM4 17h7v3H4z',
  nodes: 'M4 4h16v6H4zM4 14h16v6H4zM8 7h.01M8 17h.01',
  workloads: 'M12 3l9 5-9 5-9-5zM3 12.5l9 5 9-5M3 16.5l9 5 9-5',
  pods: 'M12 3l8 4.5v9L12 21l-8-4.5v-9zM4 7.5l8 4.5 8-4.5M12 12v9',
  autoscalers: 'M3 18l6-7 4 4 8-9M16 6h5v5',
  jobs: 'M12 3a9 9 0 100 18 9 9 0 000-18zM8 12l3 3 5-6',
  network: 'M9 3h6v5H9zM3 16h6v5H3zM15 16h6v5h-6zM12 8v4M6 16v-4h12v4',
  storage: 'M4 6c0-4 16-4 16 0s-16 4-16 0v12c0 4 16 4 16 0V6M4 12c0 4 16 4 16 0',
  events: 'M3 12h4l3-8 4 16 3-8h4',
  members:
    'M12 3a3 3 0 100 6 3 3 0 000-6zM5 15a3 3 0 100 6 3 3 0 000-6zM19 15a3 3 0 100 6 3 3 0 ' +
    '000-6zM10 9l-3.5 6M14 9l3.5 6M8 18h8',
  queues: 'M4 6h16M4 12h11M4 18h6',
  resources: 'M4 4h6v6H4zM14 4h6v6h-6zM4 14h6v6H4zM14 14h6v6h-6z',
  create: 'M12 5v14M5 12h14',
  search: 'M11 4a7 7 0 100 14 7 7 0 000-14zM16 16l5 5',
  dark: 'M20 14A8.5 8.5 0 0110 4a8.5 8.5 0 1010 10z',
  light:
    'M12 8a4 4 0 100 8 4 4 0 000-8zM12 2v2M12 20v2M2 12h2M20 12h2M5 5l1.5 1.5M19 19l-1.5-1.5' +
    'M5 19l1.5-1.5M19 5l-1.5 1.5',
};

export const icon = name =>
  h('svg.icon', { viewBox: '0 0 24 24', 'aria-hidden': 'true' }, h('path', { d: PATHS[name] }));
