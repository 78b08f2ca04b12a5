"""An S3 bucket on loopback that fails on request. It does not check signatures; SeaweedFS does."""

import base64
import calendar
import hashlib
import http.server
import time
import urllib.parse

TOKEN = "a&'\"+/= "  # Begins every continuation token.
TOKEN_XML = "a&amp;&#39;&quot;&#x2B;/= "


def error(status, code, **headers):
    return status, f"<Error><Code>{code}</Code><Message>it failed</Message></Error>", headers


class Handler(http.server.BaseHTTPRequestHandler):
    def serve(self):
        url = urllib.parse.urlsplit(self.path)
        key = urllib.parse.unquote(url.path).split("/", 2)[2]
        query = dict(urllib.parse.parse_qsl(url.query, keep_blank_values=True))
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        status, reply, headers = self.server.respond(self.command, key, query, self.headers, body)
        reply = reply.encode() if isinstance(reply, str) else reply
        self.send_response_only(status)
        date = self.date_time_string(time.time() + self.server.clock_offset)
        for name, value in {**headers, "Date": date, "Content-Length": len(reply)}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(reply)

    do_GET = do_PUT = do_POST = do_DELETE = serve


class FaultyS3(http.server.ThreadingHTTPServer):
    """Like a bucket with Object Lock, it requires a checksum on every upload.

    `faults` maps an operation to its next responses. A function among them gets a function that
    performs the operation, and returns the response.
    """

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.objects, self.uploads, self.faults, self.operations = {}, {}, {}, []
        self.modified = {}
        self.begun = None  # When each upload began, by key. None forbids the listing of uploads.
        self.page_size, self.clock_offset, self.session_token = 1000, 0, None

    def respond(self, method, key, query, headers, body):
        operation = method.lower()
        if method == "POST":
            operation = "begin" if "uploads" in query else "complete"
        elif not key:
            operation = "list_uploads" if "uploads" in query else "list"
        self.operations.append(operation)
        signed_at = calendar.timegm(time.strptime(headers["x-amz-date"], "%Y%m%dT%H%M%SZ"))
        if abs(time.time() + self.clock_offset - signed_at) > 900:
            return error(403, "RequestTimeTooSkewed")
        if headers["x-amz-security-token"] != self.session_token:
            return error(400, "ExpiredToken")

        def perform():
            return getattr(self, operation)(key=key, query=query, headers=headers, body=body)

        if not self.faults.get(operation):
            return perform()
        fault = self.faults[operation].pop(0)
        return fault(perform) if callable(fault) else fault

    def put(self, key, query, headers, body):
        md5 = hashlib.md5(body)
        if headers["Content-MD5"] != base64.b64encode(md5.digest()).decode():
            return error(400, "InvalidRequest")
        if "uploadId" in query:
            self.uploads[key][int(query["partNumber"])] = body
        else:
            self.objects[key], self.modified[key] = body, time.time()
        return 200, "", {"ETag": f'"{md5.hexdigest()}"'}

    def begin(self, key, **_):
        self.uploads[key] = {}
        root = "InitiateMultipartUploadResult"
        return 200, f"<{root}><UploadId>1</UploadId></{root}>", {}

    def complete(self, key, **_):
        if key not in self.uploads:
            return error(404, "NoSuchUpload")
        self.objects[key] = b"".join(part for _, part in sorted(self.uploads.pop(key).items()))
        self.modified[key] = time.time()
        return 200, "  <CompleteMultipartUploadResult></CompleteMultipartUploadResult>", {}

    def get(self, key, headers, **_):
        if key not in self.objects:
            return error(404, "NoSuchKey")
        first, last = map(int, headers["Range"].removeprefix("bytes=").split("-"))
        if first >= len(self.objects[key]):
            return error(416, "InvalidRange")
        return 206, self.objects[key][first:last + 1], {}

    def delete(self, key, query, **_):
        (self.uploads if "uploadId" in query else self.objects).pop(key, None)
        return 204, "", {}

    def list_uploads(self, query, **_):
        """Each page has one upload."""
        if self.begun is None:
            return error(403, "AccessDenied")
        keys = sorted(key for key in self.uploads.copy()
                      if key.startswith(query["prefix"]) and key > query.get("key-marker", ""))
        xml = "".join(f"<Upload><Key>{key}</Key><UploadId>1</UploadId><Initiated>"
                      f"{self.timestamp(self.begun.get(key, time.time()))}</Initiated></Upload>"
                      for key in keys[:1])
        if len(keys) > 1:
            xml += f"<IsTruncated>true</IsTruncated><NextKeyMarker>{keys[0]}</NextKeyMarker>"
        return 200, f"<ListMultipartUploadsResult>{xml}</ListMultipartUploadsResult>", {}

    def timestamp(self, seconds):
        return time.strftime("%Y-%m-%dT%H:%M:%S.000Z", time.gmtime(seconds + self.clock_offset))

    def list(self, query, **_):
        prefix, token = query["prefix"], query.get("continuation-token", TOKEN + "0")
        if not token.startswith(TOKEN) or query.get("encoding-type") != "url":
            return error(400, "InvalidArgument")
        names = {key for key in self.objects.copy() if key.startswith(prefix)}
        if "delimiter" in query:
            names = {key[:key.find("/", len(prefix)) + 1] or key for key in names}
        start = int(token.removeprefix(TOKEN))
        end = start + self.page_size
        xml = f"<Prefix>{prefix}</Prefix><EncodingType>url</EncodingType>"
        for name in sorted(names)[start:end]:
            outer, inner = ("CommonPrefixes", "Prefix") if name[-1] == "/" else ("Contents", "Key")
            xml += f"<{outer}><{inner}>{urllib.parse.quote_plus(name)}</{inner}>"
            if outer == "Contents":
                xml += f"<LastModified>{self.timestamp(self.modified.get(name, 0))}</LastModified>"
            xml += f"</{outer}>"
        if end < len(names):
            xml += ("<IsTruncated>true</IsTruncated>"
                    f"<NextContinuationToken>{TOKEN_XML}{end}</NextContinuationToken>")
        return 200, f"<ListBucketResult>{xml}</ListBucketResult>", {}
