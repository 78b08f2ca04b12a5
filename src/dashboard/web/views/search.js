// Search results across the main kinds.
import { watch } from '../lib/sources.js';
import { searched, state } from '../lib/state.js';
import { badge, card, heading, scopeText } from '../ui/parts.js';
import { ageColumn, nameColumn, table } from '../ui/table.js';
import { jobTable } from './jobs.js';
import { serviceTable } from './network.js';
import { nodeStatus } from './nodes.js';
import { podTable, searchedPods } from './pods.js';
import { claimTable } from './storage.js';
import { workloadTable } from './workloads.js';

const PAGE_SIZE = 8;

export function searchPage() {
  const [pods, jobs, nodes] = [watch('pods'), watch('jobs'), watch('nodes')];
  return [
    heading('Search', `Results for “${state.search.trim()}” ${scopeText()}`),
    card('Workloads', workloadTable(PAGE_SIZE)),
    card('Pods', podTable({ source: pods, rows: searchedPods(pods.items), pageSize: PAGE_SIZE })),
    card('Services', serviceTable(PAGE_SIZE)),
    card('Jobs', jobTable(jobs, jobs.items, PAGE_SIZE)),
    card('Claims', claimTable(PAGE_SIZE)),
    card(
      'Nodes',
      table({
        id: 'found-nodes',
        noun: 'nodes',
        sources: [nodes],
        pageSize: PAGE_SIZE,
        rows: searched(nodes.items),
        columns: [
          nameColumn,
          { title: 'Status', cell: node => badge(nodeStatus(node)) },
          ageColumn,
        ],
      }),
    ),
  ];
}
