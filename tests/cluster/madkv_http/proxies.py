"""Starts real proxies before a madkv-http, with their defaults."""

import contextlib
import json
import os
import shutil

from harness import Skip, nobody
from lab.processes import running, wait_listening, write


def nginx(folder, address, backend, compresses):
    temporary = " ".join(f"{kind}_temp_path {folder}/{kind};"
                         for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    more = "gzip on; gzip_types *;" if compresses else ""
    write(f"{folder}/nginx.conf", f"""daemon off; master_process off; pid pid; error_log stderr; events {{}}
        {"user root;" if os.geteuid() == 0 else ""}
        http {{ access_log off; {temporary} {more}
                server {{ listen {address}; location / {{ proxy_pass http://{backend}/; }} }} }}""")
    return ["-p", folder, "-e", "stderr", "-c", "nginx.conf"]


def caddy(folder, address, backend, compresses):
    host, port = address.split(":")
    write(f"{folder}/Caddyfile", "\n".join(["{", "admin off", "}", f"http://:{port} {{", f"bind {host}",
                                            "encode gzip" if compresses else "", f"reverse_proxy {backend}", "}\n"]))
    return ["run"]


def traefik(folder, address, backend, compresses):
    route = {"rule": "PathPrefix(`/`)", "service": "kv", **({"middlewares": ["zip"]} if compresses else {})}
    write(f"{folder}/routes.yaml", json.dumps({"http": {
        "routers": {"kv": route}, "middlewares": {"zip": {"compress": {"minResponseBodyBytes": 1024}}},
        "services": {"kv": {"loadBalancer": {"servers": [{"url": f"http://{backend}"}]}}}}}))
    return ["--global.checkNewVersion=false", f"--entryPoints.web.address={address}",
            "--providers.file.filename=routes.yaml"]


@contextlib.contextmanager
def proxy(place, configure, front, compresses=False):
    """Gives the proxy's address. `configure`: one of the functions above."""
    name, address = configure.__name__, nobody()
    if shutil.which(name) is None:
        raise Skip(f"{name} is not installed")
    os.mkdir(folder := place.path(f"{name}.{address.split(':')[1]}"))
    command = [name, *configure(folder, address, front.address, compresses)]
    homes = {"XDG_CONFIG_HOME": folder, "XDG_DATA_HOME": folder}
    with open(f"{folder}/log", "wb") as log, running(command, homes, cwd=folder, stdout=log, stderr=log) as process:
        wait_listening(process, address, f"{name} does not serve: see {log.name}")
        yield address
