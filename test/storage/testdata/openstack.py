"""Runs Debian's Keystone and Swift for swift_test.go, with one replica and without memcached."""

import base64
import json
import os
import pwd
import sqlite3
import subprocess
import sys
import urllib.request
from pathlib import Path
from typing import Any

PASSWORD = "only for tests"


def configure(directory: str, host: str, first_port: str) -> None:
    """Writes all files. Keystone gets the first port, the proxy the second, and the storage servers the rest."""
    top, port = Path(directory), int(first_port)
    keystone = f"http://{host}:{port}/v3"
    configure_keystone(top, keystone)
    (top / "swift.conf").write_text("[swift-hash]\nswift_hash_path_suffix = test\n")
    (top / "disks/one").mkdir(parents=True)
    login = f"""auth_type = password
auth_url = {keystone}
username = admin
password = {PASSWORD}
project_name = admin
user_domain_id = default
project_domain_id = default"""
    configure_server(top, "proxy", host, port + 1, {
        "authtoken": f"paste.filter_factory = keystonemiddleware.auth_token:filter_factory\n{login}\n"
                     f"www_authenticate_uri = {keystone}\ninterface = public\ndelay_auth_decision = true",
        "s3api": "use = egg:swift#s3api",
        "s3token": f"use = egg:swift#s3token\nauth_uri = {keystone}\nhttp_timeout = 60\n{login}",
        "keystoneauth": "use = egg:swift#keystoneauth",
        "copy": "use = egg:swift#copy",
        "slo": "use = egg:swift#slo",
    })
    for offset, name in enumerate(["account", "container", "object"], start=2):
        configure_server(top, name, host, port + offset, {})
        write_ring(top / f"{name}.ring.gz", host, port + offset)


def configure_keystone(top: Path, url: str) -> None:
    keys, database, config = top / "keys", top / "keystone.db", top / "keystone.conf"
    keys.mkdir(mode=0o700)
    (keys / "0").write_bytes(base64.urlsafe_b64encode(os.urandom(32)))
    sqlite3.connect(database).execute("PRAGMA journal_mode=WAL")  # otherwise Keystone waits for its own lock
    config.write_text(
        f"[database]\nconnection = sqlite:///{database}\n[identity]\npassword_hash_rounds = 4\n"
        + "".join(f"[{part}]\nkey_repository = {keys}\n" for part in ["fernet_tokens", "fernet_receipts", "credential"]))
    manage = ["keystone-manage", "--config-file", str(config)]
    subprocess.run([*manage, "db_sync"], check=True)
    subprocess.run([*manage, "bootstrap", "--bootstrap-password", PASSWORD, "--bootstrap-public-url", url], check=True)


def configure_server(top: Path, name: str, host: str, port: int, filters: dict[str, str]) -> None:
    (top / f"{name}.conf").write_text(f"""[DEFAULT]
bind_ip = {host}
bind_port = {port}
workers = 0
user = {pwd.getpwuid(os.getuid()).pw_name}
swift_dir = {top}
devices = {top}/disks
mount_check = false
conn_timeout = 10
[pipeline:main]
pipeline = {" ".join(filters)} {name}-server
[app:{name}-server]
use = egg:swift#{name}
account_autocreate = true
""" + "".join(f"[filter:{part}]\n{settings}\n" for part, settings in filters.items()))


def write_ring(file: Path, host: str, port: int) -> None:
    from swift.common.ring import RingBuilder

    ring = RingBuilder(part_power=4, replicas=1, min_part_hours=0)
    ring.add_dev({"region": 1, "zone": 1, "ip": host, "port": port, "device": "one", "weight": 1})
    ring.rebalance()
    ring.get_ring().save(str(file))


def serve(config: str, address: str) -> None:
    """Runs the server that a file of configure is for."""
    file = Path(config)
    if file.stem == "keystone":
        os.environ["OS_KEYSTONE_CONFIG_FILES"] = config
        host, port = address.split(":")
        os.execlp("keystone-wsgi-public", "keystone-wsgi-public", "--host", host, "--port", port)
    from swift.common import utils

    utils.SWIFT_CONF_FILE = str(file.with_name("swift.conf"))  # the next import reads it
    from swift.common import wsgi

    sys.exit(wsgi.run_wsgi(config, f"{file.stem}-server", verbose=True))


def credentials(keystone: str, access: str, secret: str) -> None:
    """Creates the kind of keys that `openstack ec2 credentials create` prints."""
    token, user, project = log_in(keystone)
    keys = json.dumps({"access": access, "secret": secret})
    credential = {"type": "ec2", "user_id": user, "project_id": project, "blob": keys}
    send("POST", f"{keystone}/v3/credentials", token, {"credential": credential})


def bucket(keystone: str, proxy: str, name: str) -> None:
    """Creates a container through Swift's own API, as OpenShift's operator does."""
    token, _, project = log_in(keystone)
    send("PUT", f"{proxy}/v1/AUTH_{project}/{name}", token, None)


def log_in(keystone: str) -> tuple[str, str, str]:
    """Returns a token, with the IDs of its user and its project."""
    admin = {"name": "admin", "domain": {"id": "default"}}
    identity = {"methods": ["password"], "password": {"user": {**admin, "password": PASSWORD}}}
    auth = {"identity": identity, "scope": {"project": admin}}
    response = send("POST", f"{keystone}/v3/auth/tokens", "", {"auth": auth})
    about = json.load(response)["token"]
    return response.headers["X-Subject-Token"], about["user"]["id"], about["project"]["id"]


def send(method: str, url: str, token: str, body: dict[str, Any] | None) -> Any:
    headers = {"Content-Type": "application/json"}
    if token:
        headers["X-Auth-Token"] = token
    data = json.dumps(body).encode() if body else None
    return urllib.request.urlopen(urllib.request.Request(url, data, headers, method=method), timeout=180)


if __name__ == "__main__":
    os.environ["no_proxy"] = "*"
    commands = {"configure": configure, "serve": serve, "credentials": credentials, "bucket": bucket}
    commands[sys.argv[1]](*sys.argv[2:])
