// The difference between two texts, line by line.

const CONTEXT = 3;
const MAX_CELLS = 4e6; // A larger changed part is shown as removed and added in full.

// Follows a longest common subsequence.
function align(before, after) {
  const width = after.length + 1;
  const lengths =
    before.length * width <= MAX_CELLS && new Uint16Array((before.length + 1) * width);
  const out = [];
  let [i, j] = [0, 0];
  if (lengths) {
    for (let x = before.length - 1; x >= 0; x--) {
      for (let y = after.length - 1; y >= 0; y--) {
        const at = x * width + y;
        lengths[at] =
          before[x] === after[y]
            ? lengths[at + width + 1] + 1
            : Math.max(lengths[at + width], lengths[at + 1]);
      }
    }
    while (i < before.length && j < after.length) {
      const at = i * width + j;
      if (before[i] === after[j]) {
        out.push([' ', before[i++]]);
        j++;
      } else if (lengths[at + width] >= lengths[at + 1]) out.push(['-', before[i++]]);
      else out.push(['+', after[j++]]);
    }
  }
  return out.concat(
    before.slice(i).map(line => ['-', line]),
    after.slice(j).map(line => ['+', line]),
  );
}

// Returns [mark, line] for the changed lines and their context. The mark is '+', '-', ' ', or '…'
// for lines that are left out. Equal texts give an empty array.
export function diffLines(beforeText, afterText) {
  if (beforeText === afterText) return [];
  const [before, after] = [beforeText, afterText].map(text => text.split('\n').slice(0, -1));
  const shorter = Math.min(before.length, after.length);
  let [head, tail] = [0, 0];
  while (head < shorter && before[head] === after[head]) head++;
  while (head + tail < shorter && before.at(-1 - tail) === after.at(-1 - tail)) tail++;
  const same = lines => lines.map(line => [' ', line]);
  const all = same(before.slice(0, head)).concat(
    align(before.slice(head, before.length - tail), after.slice(head, after.length - tail)),
    same(before.slice(before.length - tail)),
  );
  const out = [];
  all.forEach((row, index) => {
    const near = all.slice(Math.max(index - CONTEXT, 0), index + CONTEXT + 1);
    if (near.some(([mark]) => mark !== ' ')) out.push(row);
    else if (out.at(-1)?.[0] !== '…') out.push(['…', '']);
  });
  return out;
}
