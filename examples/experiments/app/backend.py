"""The back end. POST /api/experiments stores an experiment and launches a Job for it; GET lists."""

import json
import os
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import psycopg2
from database import query
from kubernetes import client, config

LARGEST_BOUND = 100_000_000


def launch(below: int) -> int:
    """Returns the ID of the new experiment."""
    [(experiment,)] = query("INSERT INTO experiments (below) VALUES (%s) RETURNING id", below)
    container = client.V1Container(
        name="experiment", image=os.environ["EXPERIMENT_IMAGE"],
        command=["python3", "/app/experiment.py", str(experiment)],
        env_from=[client.V1EnvFromSource(secret_ref=client.V1SecretEnvSource(name="database"))])
    pod = client.V1PodSpec(containers=[container], restart_policy="Never",
                           automount_service_account_token=False)
    client.BatchV1Api().create_namespaced_job(os.environ["NAMESPACE"], client.V1Job(
        metadata=client.V1ObjectMeta(name=f"experiment-{experiment}"),
        spec=client.V1JobSpec(template=client.V1PodTemplateSpec(spec=pod))))
    return int(experiment)


class Handler(BaseHTTPRequestHandler):
    def reply(self, status: int, value: object) -> None:
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(value).encode() + b"\n")

    def do_GET(self) -> None:
        try:
            rows = query("SELECT to_json(experiments) FROM experiments ORDER BY id")
            self.reply(200, [row[0] for row in rows])
        except psycopg2.Error as error:
            self.reply(503, {"error": str(error)})

    def do_POST(self) -> None:
        try:
            below = int(json.loads(self.rfile.read(int(self.headers["Content-Length"])))["below"])
        except (KeyError, TypeError, ValueError):
            below = 0
        if not 2 <= below <= LARGEST_BOUND:
            self.reply(400, {"error": f'send {{"below": N}} with N from 2 to {LARGEST_BOUND}'})
            return
        try:
            self.reply(201, {"id": launch(below)})
        except (psycopg2.Error, client.ApiException) as error:
            self.reply(503, {"error": str(error)})


if __name__ == "__main__":
    config.load_incluster_config()
    ThreadingHTTPServer(("", 8000), Handler).serve_forever()
