"""Finds the API server and the credentials of `connect`.

The `kubernetes` package reads the files, runs credential plugins and refreshes tokens.
"""
from __future__ import annotations

import ipaddress
import os
import ssl
import threading
import urllib.parse
from pathlib import Path
from typing import Any

from . import errors
from ._backend import Object

# Ignoring one of these would reach the server by another route or as another user.
_UNSUPPORTED = ("proxy-url", "as", "as-uid", "as-groups", "as-user-extra")


def _is_loopback(host: str) -> bool:
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"


class Endpoint:
    """An API server, from a kubernetes.client.Configuration. Any thread may call."""

    def __init__(self, configuration: Any, namespace: str, server_name: str | None = None) -> None:
        self._configuration = configuration
        self._lock = threading.Lock()
        self.namespace = namespace
        self.url: str = configuration.host
        parts = urllib.parse.urlsplit(self.url)
        if parts.scheme not in ("http", "https") or not parts.hostname:
            raise ValueError(f"the server {self.url!r} is not an http or https URL")
        self.host = parts.hostname
        self.prefix: str = parts.path.rstrip("/")
        self.port = parts.port or (443 if parts.scheme == "https" else 80)
        self.server_name = server_name or self.host
        self.tls: ssl.SSLContext | None = None
        if parts.scheme == "https":
            self.tls = ssl.create_default_context(cafile=configuration.ssl_ca_cert)
            # Python 3.13 sets this flag, which rejects the CA certificates of many clusters.
            self.tls.verify_flags &= ~ssl.VERIFY_X509_STRICT
            if not configuration.verify_ssl:
                self.tls.check_hostname, self.tls.verify_mode = False, ssl.CERT_NONE
            if configuration.cert_file:
                self.tls.load_cert_chain(configuration.cert_file, configuration.key_file)

    def credentials(self) -> dict[str, str]:
        """Returns the Authorization header. Without TLS, a token is sent only to loopback."""
        if self.tls is not None or _is_loopback(self.host):
            with self._lock:
                for key in ("authorization", "BearerToken"):  # The name depends on the version.
                    if key in self._configuration.api_key:
                        value = self._configuration.get_api_key_with_prefix(key)
                        return {"Authorization": value.strip()}
        return {}


def _default_files() -> list[Path]:
    listed = [Path(name) for name in os.environ.get("KUBECONFIG", "").split(os.pathsep) if name]
    files = listed or [Path("~/.kube/config"), Path("~/.kube/skiff")]
    found = [file.expanduser() for file in files if os.path.exists(file.expanduser())]
    if not found and (listed or "KUBERNETES_SERVICE_HOST" not in os.environ):
        raise errors.NotFoundError(
            f"cannot connect: there is no kubeconfig at {' or '.join(map(str, files))}; start "
            "`skiff dev`, set KUBECONFIG, or pass the path to connect()")
    return found


def _from_loader(loader: Any, config: Any) -> Endpoint:
    from kubernetes.client import Configuration

    context = loader.current_context["context"]
    chosen: Object = {}
    for key in ("cluster", "user"):
        entry = config[f"{key}s"].get_with_name(context.get(key), safe=True) \
            if f"{key}s" in config else None
        chosen.update((entry.value.get(key) or {}) if entry else {})
    for key in _UNSUPPORTED:
        if chosen.get(key):
            raise errors.UnsupportedError(f"cannot connect: the kubeconfig sets {key}, which "
                                          "skiff.connect does not support")
    if not chosen.get("server"):
        raise ValueError("its cluster has no server")
    configuration = Configuration()
    loader.load_and_set(configuration)
    return Endpoint(configuration, context.get("namespace") or "default",
                    chosen.get("tls-server-name"))


def _from_text(text: str, context: str | None) -> Endpoint:
    import yaml
    from kubernetes.config import kube_config

    config = kube_config.ConfigNode("kubeconfig", yaml.safe_load(text))
    return _from_loader(kube_config.KubeConfigLoader(config, context), config)


def _from_files(files: list[Path], context: str | None) -> Endpoint:
    from kubernetes.config import kube_config

    merger = kube_config.KubeConfigMerger(os.pathsep.join(map(str, files)))
    for config in merger.config_files.values():  # As in kubectl, the first file decides.
        context = context or config.get("current-context")
    loader = kube_config.KubeConfigLoader(merger.config, context, config_base_path=None)
    return _from_loader(loader, merger.config)


def _from_service_account() -> Endpoint:
    from kubernetes.client import Configuration
    from kubernetes.config import incluster_config

    configuration = Configuration()
    incluster_config.load_incluster_config(configuration)
    file = Path(incluster_config.SERVICE_TOKEN_FILENAME).with_name("namespace")
    return Endpoint(configuration, file.read_text().strip() if file.exists() else "default")


def load(kubeconfig: str | os.PathLike[str] | None, context: str | None) -> Endpoint:
    """Reads a path, the text of a kubeconfig or, for None, the default locations."""
    try:
        import yaml
        from kubernetes.config import ConfigException
    except ImportError as error:
        raise ImportError("skiff.connect needs the `kubernetes` package: run `pip install "
                          "kubernetes` or `apt install python3-kubernetes`") from error

    source = "the kubeconfig"
    try:
        if isinstance(kubeconfig, str) and ("\n" in kubeconfig or kubeconfig.startswith("{")):
            return _from_text(kubeconfig, context)
        files = _default_files() if kubeconfig is None else [Path(kubeconfig).expanduser()]
        if files and not files[0].is_file():
            raise errors.NotFoundError(f"cannot connect: there is no kubeconfig at {files[0]}")
        source = ", ".join(map(str, files)) or "the pod's service account"
        return _from_files(files, context) if files else _from_service_account()
    except yaml.YAMLError:
        # The parser's message quotes the text, which holds credentials.
        raise errors.InvalidError(f"cannot connect: {source} is not valid YAML") from None
    except (ConfigException, OSError, ValueError, TypeError, KeyError, AttributeError) as error:
        raise errors.InvalidError(f"cannot connect: {source} is not usable: {error}") from error
