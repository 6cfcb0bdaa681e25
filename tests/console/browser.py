"""Headless Chromium on the console. It finds elements as a user does, by their texts and labels.

With KEELSON_SCREENSHOTS=DIRECTORY, `inspect` saves a picture of each page there.
"""

import os
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

sys.path.append("/usr/lib/python3/dist-packages")  # Debian's Selenium also works with other interpreters.

from selenium import webdriver  # noqa: E402
from selenium.common.exceptions import StaleElementReferenceException, TimeoutException  # noqa: E402
from selenium.webdriver.chrome.service import Service  # noqa: E402
from selenium.webdriver.support.ui import Select, WebDriverWait  # noqa: E402

Keys = webdriver.Keys
MARKUP = "<img src=x id=injected onerror=alert(1)>"
FLAGS = ["--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
         "--disable-component-update", "--disable-sync", "--disable-dev-shm-usage", "--no-proxy-server",
         "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"]
FIND = """
    const [selector, name] = arguments;
    const scope = document.querySelector("dialog[open]") ?? document;
    const nameOf = (one) => one.ariaLabel ?? ((one.labels?.[0] ?? one).querySelector("h3, span") ?? one).textContent;
    return [...scope.querySelectorAll(selector)].find((one) => nameOf(one) === name);"""
HAS_RESPONSES = """return import("/live.js").then(async ({ resources }) => {
    const isComplete = resources().every(({ data, error }) => data || error);
    await new Promise(requestAnimationFrame);
    return isComplete;
})"""
IS_LOADED = """return document.querySelector("main")?.dataset.address === location.hash
    && !document.querySelector(".loading")"""


@contextmanager
def serve(*kvctl: str, port: int = 0) -> Iterator[str]:
    """Runs `kvctl ui`, and yields the address that it prints."""
    with subprocess.Popen([*kvctl, "ui", "--no-browser", f"--port={port}"], stdout=subprocess.PIPE, text=True) as process:
        try:
            assert process.stdout
            yield process.stdout.readline().strip()
        finally:
            process.terminate()
    assert process.returncode == 0, f"kvctl ui ended with {process.returncode}"


class Browser:
    def __init__(self) -> None:
        options = webdriver.ChromeOptions()
        options.binary_location = shutil.which("chromium") or "chromium"
        options.ignore_local_proxy_environment_variables()
        for flag in FLAGS + ["--no-sandbox"] * (os.geteuid() == 0):
            options.add_argument(flag)
        self.driver = webdriver.Chrome(service=Service(shutil.which("chromedriver") or "chromedriver"), options=options)
        self.emulate(1280, "light")

    def __enter__(self) -> "Browser":
        return self

    def __exit__(self, *_: object) -> None:
        self.driver.quit()

    def script(self, source: str, *arguments: object) -> Any:
        return self.driver.execute_script(source, *arguments)

    def text(self, selector: str = "body") -> str:
        return str(self.script("return document.querySelector(arguments[0])?.innerText ?? ''", selector))

    def wait(self, what: str, find: Callable[[], Any], seconds: float = 60) -> Any:
        try:
            return WebDriverWait(self.driver, seconds, 0.1, [StaleElementReferenceException]).until(lambda _: find())
        except TimeoutException:
            raise AssertionError(f"timeout: {what}\n{self.errors()}\nThe page says:\n{self.text()}") from None

    def sees(self, text: str, within: str = "body", seconds: float = 60) -> None:
        self.wait(f"{within} shows {text!r}", lambda: text in self.text(within), seconds)

    def wait_until_loaded(self) -> None:
        self.wait("the page is loaded", lambda: self.script(IS_LOADED))

    def sign_in(self, url: str) -> None:
        self.driver.get(url)
        self.wait_until_loaded()

    def go(self, route: str) -> None:
        self.script("location.hash = arguments[0]", f"#/{route}")
        self.wait_until_loaded()

    def click(self, *names: str) -> None:
        for name in names:
            self.wait_until_loaded()
            self.wait(f"a click on {name!r}", lambda: (found := self.script(FIND, "a, button", name)) and not found.click())

    def buttons(self) -> set[str]:
        """Returns the names of the buttons, once every call of the page has had a response."""
        self.wait("the permissions are known", lambda: self.script(HAS_RESPONSES))
        return set(self.script("return [...document.querySelectorAll('main button')].map((one) => one.textContent)"))

    def field(self, label: str) -> Any:
        return self.wait(f"the field {label!r}", lambda: self.script(FIND, "input, textarea, select", label))

    def fill(self, label: str, text: str) -> None:
        field = self.field(label)
        if field.tag_name == "select":
            Select(field).select_by_visible_text(text)
        else:
            field.clear()
            field.send_keys(text)

    def press(self, *keys: str) -> None:
        self.driver.switch_to.active_element.send_keys(*keys)

    def errors(self) -> list[str]:
        """Returns the exceptions and the violations of the content security policy since the last call."""
        return [entry["message"] for entry in self.driver.get_log("browser")
                if entry["level"] == "SEVERE" and entry["source"] != "network"]

    def emulate(self, width: int, theme: str) -> None:
        self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride",
                                    {"width": width, "height": 900, "deviceScaleFactor": 1, "mobile": False})
        self.driver.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": [{"name": "prefers-color-scheme", "value": theme}]})

    def inspect(self, name: str) -> None:
        """The page must fit a narrow and a wide screen, and contain no injected element."""
        self.wait_until_loaded()
        for width, theme in ((390, "dark"), (1280, "light")):
            self.emulate(width, theme)
            self.wait(f"the {theme} theme", lambda: self.script("return document.documentElement.dataset.theme") == theme)
            if directory := os.environ.get("KEELSON_SCREENSHOTS"):
                self.driver.save_screenshot(f"{directory}/{name}-{theme}.png")
            assert self.script("return document.documentElement.scrollWidth") <= width, f"{name} is wider than {width}"
        assert not self.script("return document.getElementById('injected')"), f"{name} shows text as markup"
        assert not (errors := self.errors()), errors
