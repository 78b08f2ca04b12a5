// Describes elements with h() and updates the document to match with patch(). Elements that stay
// are reused, so focus and selection survive. A string is always a text node, never markup.

const SVG = 'http://www.w3.org/2000/svg';
const rendered = new WeakMap(); // The children last rendered into each element.

// h('a.class', { href }, ...children); the properties are optional. Special properties: `key`
// identifies a child among its siblings, `hook(element)` runs after each update, `cleanup(element)`
// on removal, and `style` is an object.
export function h(selector, ...rest) {
  const [tag, ...classes] = selector.split('.');
  const first = rest[0];
  const props = first?.constructor === Object && !first.tag ? { ...rest.shift() } : {};
  props.class = [...classes, props.class].filter(Boolean).join(' ') || undefined;
  return { tag, props, children: normalize(rest) };
}

// A child without a key is identified by its position in the call of h(), so that a conditional
// sibling does not shift it.
function normalize(children, prefix = '', out = []) {
  children.forEach((child, index) => {
    if (Array.isArray(child)) normalize(child, `${prefix}${index}.`, out);
    else if (child?.tag)
      out.push({ ...child, id: `${child.tag}/${prefix}${child.props.key ?? index}` });
    else if (child || child === 0) out.push({ text: String(child), id: `/${prefix}${index}` });
  });
  return out;
}

function setProperties(element, props, old) {
  for (const name of new Set([...Object.keys(old), ...Object.keys(props)])) {
    const value = props[name];
    if (name === 'key' || name === 'hook' || name === 'cleanup') continue;
    if (name.startsWith('on')) element[name] = value ?? null;
    else if (name === 'style') Object.assign(element.style, value);
    else if (name === 'checked' || (name === 'value' && element.tagName !== 'OPTION')) {
      if (value !== undefined && element[name] !== value) element[name] = value;
    } else if (value === old[name]) continue;
    else if (value === undefined || value === null || value === false)
      element.removeAttribute(name);
    else element.setAttribute(name, value);
  }
}

function release({ node, props, children = [] }) {
  props?.cleanup?.(node);
  children.forEach(release);
}

function create(parent, { tag }) {
  if (!tag) return document.createTextNode('');
  return tag === 'svg' || parent.namespaceURI === SVG
    ? document.createElementNS(SVG, tag)
    : document.createElement(tag);
}

function patchChildren(parent, children, hooks) {
  const old = new Map(rendered.get(parent)?.map(child => [child.id, child]));
  const ids = new Set();
  for (const child of children) {
    while (ids.has(child.id)) child.id += '+';
    ids.add(child.id);
  }
  for (const [id, child] of old) {
    if (ids.has(id)) continue;
    release(child);
    child.node.remove();
  }
  let next = parent.firstChild;
  for (const child of children) {
    const before = old.get(child.id);
    const node = (child.node = before?.node ?? create(parent, child));
    if (node === next) next = next.nextSibling;
    else parent.insertBefore(node, next);
    if (!child.tag) {
      if (before?.text !== child.text) node.data = child.text;
      continue;
    }
    patchChildren(node, child.children, hooks);
    setProperties(node, child.props, before?.props ?? {});
    if (child.props.hook) hooks.push(() => child.props.hook(node));
  }
  rendered.set(parent, children);
}

export function patch(parent, ...children) {
  const focused = document.activeElement;
  const hooks = [];
  patchChildren(parent, normalize(children), hooks);
  // Moving an element, as when a table is sorted again, takes the focus from it.
  if (focused !== document.activeElement && focused.isConnected)
    focused.focus({ preventScroll: true });
  for (const hook of hooks) hook();
}
