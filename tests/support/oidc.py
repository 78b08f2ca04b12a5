"""An OpenID Connect provider on loopback. OAuthLib implements the protocol, and PyJWT the tokens.

Any user name signs in, without a password.
"""

import base64
import collections
import contextlib
import http.server
import json
import ssl
import subprocess
import sys
import threading
import time
import types
import urllib.parse
import uuid

import jwt
import yaml
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from oauthlib import oauth2, openid
from oauthlib.openid.connect.core.grant_types import AuthorizationCodeGrant, RefreshTokenGrant

CLIENT = "skiff"
CURVES = {"ES256": ec.SECP256R1, "ES384": ec.SECP384R1, "ES512": ec.SECP521R1}
FORM = '<form method=post><input name=user><button id=login>Sign in</button></form>'


def self_signed(directory, name, names="IP:127.0.0.1"):
    """Returns the paths of a certificate and its key."""
    certificate, key = directory / f"{name}.crt", directory / f"{name}.key"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                    "ec_paramgen_curve:P-256", "-nodes", "-subj", f"/CN={name}", "-addext",
                    f"subjectAltName={names}", "-keyout", key, "-out", certificate],
                   check=True, capture_output=True)
    return certificate, key


class SigningKey:
    def __init__(self, algorithm="ES256", bits=2048):
        self.algorithm, self.id = algorithm, uuid.uuid4().hex
        self.private = (ec.generate_private_key(CURVES[algorithm]()) if algorithm in CURVES
                        else rsa.generate_private_key(65537, bits))

    def jwk(self):
        public = self.private.public_key()
        if self.algorithm not in CURVES:
            return {**json.loads(jwt.algorithms.RSAAlgorithm.to_jwk(public)), "kid": self.id}
        # Older versions of PyJWT drop a coordinate's leading zeros, which RFC 7518 forbids.
        bits, point = public.curve.key_size, public.public_numbers()
        x, y = (base64.urlsafe_b64encode(number.to_bytes((bits + 7) // 8, "big")).decode()
                .rstrip("=") for number in (point.x, point.y))
        return {"kty": "EC", "crv": f"P-{bits}", "x": x, "y": y, "kid": self.id}

    def sign(self, claims, **header):
        return jwt.encode(claims, self.private, self.algorithm, {"kid": self.id, **header})


class _Validator(openid.RequestValidator):
    """The provider's storage and policy, as OAuthLib asks for them."""

    def __init__(self, provider):
        self.provider, self.codes = provider, {}

    def _yes(self, *_, **__):
        return True

    validate_client_id = validate_response_type = validate_scopes = validate_grant_type = _yes
    validate_user_match = is_pkce_required = _yes

    def validate_redirect_uri(self, client_id, redirect_uri, request, *_, **__):
        return client_id == CLIENT and redirect_uri.endswith("/callback")

    def client_authentication_required(self, request, *_, **__):
        return self.provider.secret is not None

    def authenticate_client(self, request, *_, **__):
        request.client = types.SimpleNamespace(client_id=CLIENT)
        pair = f"{CLIENT}:{urllib.parse.quote(self.provider.secret, safe='')}"
        return request.headers.get("Authorization") == \
            f"Basic {base64.b64encode(pair.encode()).decode()}"

    def authenticate_client_id(self, client_id, request, *_, **__):
        request.client = types.SimpleNamespace(client_id=CLIENT)
        return client_id == CLIENT

    def save_authorization_code(self, client_id, code, request, *_, **__):
        self.codes[code["code"]] = request

    def validate_code(self, client_id, code, client, request, *_, **__):
        if code in self.codes:
            request.user, request.scopes = self.codes[code].user, self.codes[code].scopes
        return code in self.codes

    def confirm_redirect_uri(self, client_id, code, redirect_uri, *_, **__):
        return self.codes[code].redirect_uri == redirect_uri

    def get_code_challenge(self, code, request):
        return self.codes[code].code_challenge

    def get_code_challenge_method(self, code, request):
        return self.codes[code].code_challenge_method

    def get_authorization_code_nonce(self, client_id, code, redirect_uri, request):
        return self.codes[code].nonce

    def invalidate_authorization_code(self, client_id, code, request, *_, **__):
        del self.codes[code]

    def save_bearer_token(self, token, request, *_, **__):
        if not self.provider.refreshes:
            del token["refresh_token"]
            return
        self.provider.refresh_tokens[token["refresh_token"]] = request.user

    def validate_refresh_token(self, refresh_token, client, request, *_, **__):
        request.user = self.provider.refresh_tokens.pop(refresh_token, None)  # Each works once.
        return request.user is not None

    def get_original_scopes(self, *_, **__):
        return ["openid"]

    def revoke_token(self, token, *_, **__):
        self.provider.refresh_tokens.pop(token, None)

    def finalize_id_token(self, id_token, token, token_handler, request):
        nonce = {"nonce": id_token["nonce"]} if "nonce" in id_token else {}
        return self.provider.token(request.user, **{**nonce, **self.provider.overrides})


class _Handler(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def do_GET(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        headers, text, status = self.server.provider.answer(self.command, self.path, body,
                                                            dict(self.headers))
        data = (text or "").encode()
        self.send_response(status)
        for name, value in {**headers, "Content-Length": len(data)}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(data)

    def do_POST(self):
        self.do_GET()


class _Server(http.server.ThreadingHTTPServer):
    def server_bind(self):
        self.socket.bind(self.server_address)  # Without the base class's DNS lookup.

    def handle_error(self, request, client_address):
        if not isinstance(sys.exc_info()[1], OSError):  # Browsers drop connections.
            super().handle_error(request, client_address)


class Provider:
    """`enter` returns a context in which the socket is opened. Tests may change the attributes."""

    def __init__(self, directory, cleanup, enter=contextlib.nullcontext, ip="127.0.0.1",
                 names=None):
        self.directory = directory
        self.keys = [SigningKey()]  # All are published, and the first one signs.
        self.groups = {}  # By user name.
        self.lifetime = 3600  # Of ID tokens, in seconds.
        self.overrides = {}  # Claims of the ID tokens that the token endpoint issues.
        self.secret = None
        self.refreshes, self.refresh_tokens = True, {}
        self.down = False
        self.requests = collections.Counter()  # By path.
        self._validator = _Validator(self)
        with enter():
            server = _Server((ip, 0), _Handler)
        self.port = server.socket.getsockname()[1]
        self.url = f"https://{ip}:{self.port}"
        self.ca_file, key = self_signed(directory, f"provider-{self.port}", names or f"IP:{ip}")
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(self.ca_file, key)
        server.socket = tls.wrap_socket(server.socket, server_side=True,
                                        do_handshake_on_connect=False)
        server.provider = self
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        cleanup(server.server_close)
        cleanup(server.shutdown)

    def claims(self, user, **claims):
        """A claim that is None is left out."""
        claims = {"iss": self.url, "aud": CLIENT, "sub": user, "iat": int(time.time()),
                  "exp": int(time.time()) + self.lifetime, "groups": self.groups.get(user, []),
                  **claims}
        return {name: value for name, value in claims.items() if value is not None}

    def token(self, user, **claims):
        return self.keys[0].sign(self.claims(user, **claims))

    def issuer(self):
        """An element of `jwt` that maps users to oidc:NAME and groups to oidc:GROUP."""
        return {"issuer": {"url": self.url, "audiences": [CLIENT],
                           "certificateAuthority": self.ca_file.read_text()},
                "claimMappings": {"username": {"claim": "sub", "prefix": "oidc:"},
                                  "groups": {"claim": "groups", "prefix": "oidc:"}}}

    def write_config(self, **fields):
        """Returns the path of a file for --authentication-config."""
        path = self.directory / "authentication.yaml"
        path.write_text(yaml.safe_dump({
            "apiVersion": "apiserver.config.k8s.io/v1", "kind": "AuthenticationConfiguration",
            "jwt": [self.issuer()], **fields}))
        return str(path)

    def dashboard_flags(self):
        return ["--oidc-issuer-url", self.url, "--oidc-client-id", CLIENT, "--oidc-ca-file",
                str(self.ca_file)]

    def sign_in(self, browser, url, user):
        """Takes a Browser of tests/dashboard through the sign-in of the dashboard at `url`."""
        browser.devtools("Security.setIgnoreCertificateErrors", ignore=True)
        browser.open(url)
        browser.click("#sign-in")
        browser.click("input[name=user]")
        browser.press(user)
        browser.click("#login")
        browser.see(".", ".shell, .signed-out")

    def answer(self, method, target, body, headers):
        """Returns the headers, the body and the status."""
        path, uri = target.partition("?")[0], self.url + target
        self.requests[path] += 1
        tokens = oauth2.BearerToken(self._validator)
        code = AuthorizationCodeGrant(self._validator)
        if self.down:
            return {}, "down", 503
        if path == "/.well-known/openid-configuration":
            return {}, json.dumps({
                "issuer": self.url, "jwks_uri": f"https://{headers['Host']}/keys",
                **{f"{name}_endpoint": f"{self.url}/{name}"
                   for name in ("authorization", "token", "revocation")}}), 200
        if path == "/keys":
            return {}, json.dumps({"keys": [key.jwk() for key in self.keys]}), 200
        if path == "/authorization":
            endpoint = oauth2.AuthorizationEndpoint("code", tokens, {"code": code})
            scopes, _ = endpoint.validate_authorization_request(uri)
            if method == "GET":
                return {"Content-Type": "text/html"}, FORM, 200
            user = urllib.parse.parse_qs(body)["user"][0]
            return endpoint.create_authorization_response(uri, scopes=scopes,
                                                          credentials={"user": user})
        if path == "/token":
            grants = {"authorization_code": code,
                      "refresh_token": RefreshTokenGrant(self._validator)}
            return oauth2.TokenEndpoint("authorization_code", tokens, grants) \
                .create_token_response(uri, method, body, headers)
        if path == "/revocation":
            return oauth2.RevocationEndpoint(self._validator) \
                .create_revocation_response(uri, method, body, headers)
        return {}, "", 404
