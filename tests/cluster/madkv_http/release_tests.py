"""The OpenAPI file keeps all that each release's file offered. If a test here fails, restore the interface; an addition
needs no change here. The other tests compare the program with the file, and promise_tests.py runs the release's."""

import functools
import operator

import pytest

import releases
from lab import cluster as local
from lab.checks import require
from lab.processes import read

PATH = "client/http/openapi.yaml"
PROSE = ("description", "summary")
# A request's limit is no narrower if this holds for the new and the old one.
LIMITS = {"minimum": operator.le, "minLength": operator.le, "maximum": operator.ge, "maxLength": operator.ge,
          "maxItems": operator.ge}
# Faults of a release's file, and why each was one. The program behaves as it did.
CORRECTED = {
    " POST /v1/txn requestBody content application/json schema properties then items properties by default is gone":
        "Generated clients sent the default with each operation, and all but add refuse it.",
}


def flattened(part, whole):
    """Returns a part of a file without prose, $ref and allOf. Parameters go by their names.
    Each dictionary has the set `required`, which holds "itself" for a required parameter, header or body."""
    if not isinstance(part, dict):
        return part
    bases = [functools.reduce(dict.get, part["$ref"].split("/")[1:], whole)] if "$ref" in part else []
    own = {key: flattened(value, whole) for key, value in part.items() if key not in ("$ref", "allOf", *PROSE)}
    if "parameters" in own:
        listed = (flattened(one, whole) for one in own["parameters"])
        own["parameters"] = {"required": set(), **{one["name"]: one for one in listed}}
    required = own.pop("required", [])
    found = {"required": {"itself"} if required is True else set(required or [])}
    for layer in (*(flattened(base, whole) for base in bases + part.get("allOf", [])), own):
        for key, value in layer.items():
            found[key] = found[key] | value if key in found and key in ("properties", "required") else value
    return found


def routes_of(text):
    import yaml  # pylint: disable=import-outside-toplevel  # the first tier lacks it
    whole, routes = yaml.safe_load(text), {}
    for path, item in whole["paths"].items():
        shared = item.pop("parameters", [])
        for method, route in item.items():
            routes[f"{method.upper()} {path}"] = {"security": whole["security"], **route,
                                                  "parameters": shared + route.get("parameters", [])}
    return flattened(routes, whole)


def breaks(old, new, where=""):
    """Yields a line for each change that makes a valid request invalid, or takes something from a reply."""
    is_request = " responses" not in where
    demanded, promised = (one["required"] for one in ((new, old) if is_request else (old, new)))
    if changed := demanded - promised:
        yield f"{where} {'now' if is_request else 'no longer'} requires {sorted(changed)}"
    for key in new.keys() - old.keys() if is_request else ():
        if key in (*LIMITS, "enum", "pattern") or isinstance(new[key], dict) and "itself" in new[key]["required"]:
            yield f"{where} now requires {key}"
    for key, was in old.items():
        if key not in new:
            yield from [] if is_request and key in LIMITS else [f"{where} {key} is gone"]
        elif isinstance(was, dict) and isinstance(new[key], dict):
            yield from breaks(was, new[key], f"{where} {key}")
        elif key == "enum":
            yield from (f"{where} has lost {value}" for value in was if value not in new[key])
        elif key != "required" and not (LIMITS.get(key, operator.eq) if is_request else operator.eq)(new[key], was):
            yield f"{where} {key} was {was}, and is {new[key]}"


@pytest.mark.parametrize("release", releases.since(releases.FORMAT_12))
def test_http_keeps_each_released_route_parameter_status_and_field(place, release):
    releases.unpack_source(release, tree := place.path("tree"), PATH)
    old, new = (routes_of(read(f"{top}/{PATH}")) for top in (tree, local.ROOT))
    found = [line for line in breaks(old, new) if line not in CORRECTED]
    require(not found, "\n".join([f"programs for {release} break:", *found]))


def test_planted_breaks_of_the_openapi_file_are_noticed_and_additions_are_not():
    text = read(f"{local.ROOT}/{PATH}")
    routes, prefix = routes_of(text), "        - {name: prefix, in: query, schema: {type: string}}\n"
    for right, wrong, noticed in (
            ("/v1/txn:", "/v2/txn:", "POST /v1/txn is gone"),
            ("    delete:", "    patch:", "DELETE /v1/keys/{key} is gone"),
            (prefix, "", "GET /v1/keys parameters prefix is gone"),
            (prefix, prefix + "        - {name: zone, in: query, required: true}\n", "parameters now requires zone"),
            ("default: 1000}", "default: 100}", "limit schema default was 1000"),
            ("maximum: 10000,", "maximum: 9999,", "limit schema maximum was 10000"),
            ("minimum: 100,", "minimum: 100, maximum: 200,", "ttl_ms schema now requires maximum"),
            ("required: [op]", "required: [op, by]", "now requires ['by']"),
            ('"304":', '"204":', "responses 304 is gone"),
            ("MadKV-TTL-Ms:", "MadKV-TTL:", "headers MadKV-TTL-Ms is gone"),
            ("found: {type: boolean", "found: {type: integer", "found type was boolean"),
            ("key_base64:", "key_hex:", "pairs items properties key_base64 is gone"),
            ("required: [token, valid_ms,", "required: [token,", "held no longer requires ['valid_ms']"),
            (" fenced,", "", "error has lost fenced"),
            ("   expired:", "   ended:", "x-events expired is gone"),
            ("      security: []\n", "", "GET /live security was []"),
            (prefix, prefix + "        - {name: zone, in: query}\n", None),
            ("maximum: 10000,", "maximum: 20000,", None),
            ("        found:", "        age: {type: integer}\n        found:", None),
            (" fenced,", " fenced, late,", None)):
        found = "\n".join(breaks(routes, routes_of(text.replace(right, wrong))))
        require(right in text and (noticed in found if noticed else not found), f"{wrong!r} gives: {found}")
