"""Headless Chromium, driven through chromedriver by the W3C WebDriver protocol."""

import base64
import http.client
import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile

from support import hosts, require
from support.hosts import eventually

ENTER, ESCAPE, TAB = "\ue007", "\ue00c", "\ue004"
FLAGS = ["--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage",
         "--no-proxy-server", "--hide-scrollbars", "--lang=en-US",
         "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost"]


class DriverError(Exception):
    pass


class Browser:
    """Use it in a with statement. Selectors are CSS."""

    def __init__(self):
        self.home = tempfile.mkdtemp(prefix="skiff-browser-")
        self.driver = subprocess.Popen(
            ["chromedriver", "--port=0"], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
            text=True, env={"PATH": os.environ["PATH"], "HOME": self.home, "TMPDIR": self.home})
        self.port = next(int(found[1]) for line in self.driver.stdout
                         if (found := re.search(r"successfully on port (\d+)", line)))
        self.session = ""
        options = {"goog:chromeOptions": {"args": FLAGS}, "goog:loggingPrefs": {"browser": "ALL"}}
        made = self.call("POST", "/session", {"capabilities": {"alwaysMatch": options}})
        self.session = f"/session/{made['sessionId']}"
        self.resize(1366, 860)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        try:
            self.call("DELETE", "")
        finally:
            self.driver.terminate()
            self.driver.wait()
            self.driver.stdout.close()
            shutil.rmtree(self.home, ignore_errors=True)

    def call(self, method, path, body=None):
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=120)
        try:
            connection.request(method, self.session + path,
                               None if body is None else json.dumps(body))
            response = connection.getresponse()
            value = json.load(response)["value"]
        finally:
            connection.close()
        if response.status != 200:
            raise DriverError(value["message"])
        return value

    def devtools(self, command, **parameters):
        return self.call("POST", "/goog/cdp/execute", {"cmd": command, "params": parameters})

    def resize(self, width, height):
        self.devtools("Emulation.setDeviceMetricsOverride", width=width, height=height,
                      deviceScaleFactor=1, mobile=False)

    def open(self, url):
        self.call("POST", "/url", {"url": url})

    def run(self, script, *arguments):
        """Returns what the function body returns; a promise is awaited."""
        return self.call("POST", "/execute/sync", {"script": script, "args": arguments})

    def go(self, page):
        """Shows a page of the open dashboard."""
        self.run("""if (location.hash === arguments[0]) return;
                    location.hash = arguments[0];
                    return new Promise(done => addEventListener('hashchange', () => done()))""",
                 f"#/{page}")

    def texts(self, selector):
        return self.run("return [...document.querySelectorAll(arguments[0])]"
                        ".map(element => element.innerText.replace(/\\s+/g, ' ').trim())", selector)

    def see(self, pattern, selector="main"):
        """Waits for an element whose text matches the regular expression."""
        try:
            eventually(lambda: any(re.search(pattern, text) for text in self.texts(selector)))
        except AssertionError:
            raise AssertionError(f"no {pattern!r} in {selector}: {self.texts('body')}") from None

    def click(self, selector):
        """Waits for the element and clicks it with the mouse."""
        eventually(lambda: self.texts(selector))
        found = self.call("POST", "/element", {"using": "css selector", "value": selector})
        self.call("POST", f"/element/{next(iter(found.values()))}/click", {})

    def press(self, keys):
        """Types into whatever has the focus."""
        actions = [{"type": kind, "value": key} for key in keys for kind in ("keyDown", "keyUp")]
        self.call("POST", "/actions", {"actions": [{"type": "key", "id": "k", "actions": actions}]})

    def edit(self, old, new):
        """Waits for `old` in the YAML editor, and replaces it. An empty `old` is the whole text."""
        eventually(lambda: self.run("""
            const [editor, [old, text]] = [document.getElementById('editor'), arguments];
            if (!editor?.value.includes(old)) return false;
            editor.value = old ? editor.value.replace(old, () => text) : text;
            return editor.dispatchEvent(new Event('input'))""", old, new))

    def graph(self, title):
        """The values that the first line of the graph with this title shows."""
        return self.run("""
            const canvas = [...document.querySelectorAll('canvas')]
              .find(one => one.ariaLabel.startsWith(arguments[0] + ' over time'));
            const points = canvas ? Chart.getChart(canvas).data.datasets[0].data : [];
            return points.map(point => point.y).filter(y => y !== null)""", title)

    def errors(self):
        """Exceptions and policy violations since the last call. HTTP errors are left out."""
        return [entry["message"] for entry in self.call("POST", "/se/log", {"type": "browser"})
                if entry["level"] == "SEVERE" and entry["source"] != "network"]

    def capture(self, name):
        """Saves the page in both themes, if the variable SKIFF_SCREENSHOTS names a directory."""
        for _ in range(2 if "SKIFF_SCREENSHOTS" in os.environ else 0):
            theme = self.run("document.getElementById('theme').click();"
                             "return document.documentElement.dataset.theme")
            self.screenshot(f"{os.environ['SKIFF_SCREENSHOTS']}/{name}-{theme}.png")

    def screenshot(self, path):
        pathlib.Path(path).write_bytes(base64.b64decode(self.call("GET", "/screenshot")))


def main():
    """Runs the calling module's tests in a network namespace with no route out."""
    require("chromedriver")
    hosts.main()
