"""Prints the public interface of the `madkv` that Python finds, as JSON: {name: {property: value}}.

interface_tests.py runs it for each release and for this tree. Names that `madkv` imports from the standard library are
not part of the interface.
"""

import abc
import ast
import enum
import inspect
import json
import textwrap
import typing

import madkv

OFFERED = {name: value for name, value in vars(madkv).items() if not name.startswith("_")}


def is_ours(value):
    return value.__module__.partition(".")[0] == "madkv"


def is_hidden(annotation):
    """Whether the type is, or contains, a class of the package that has no public name."""
    if inspect.isclass(annotation) and is_ours(annotation) and annotation not in OFFERED.values():
        return True
    return any(map(is_hidden, typing.get_args(annotation)))


def describe_function(function):
    returned = typing.get_type_hints(function).get("return")
    assert not is_hidden(returned), f"{function.__qualname__} returns {returned}, which needs a public name"
    parameters = [{"name": one.name, "kind": one.kind.name,
                   "default": None if one.default is one.empty else getattr(one.default, "__name__", repr(one.default))}
                  for one in inspect.signature(function).parameters.values()]
    return {"kind": "async function" if inspect.iscoroutinefunction(function) else "function",
            "is async generator": inspect.isasyncgenfunction(function), "parameters": parameters}


def assigned_attributes(owner):
    """The names that the methods of a class assign to `self`."""
    for method in map(inspect.unwrap, filter(inspect.isfunction, vars(owner).values())):
        if method.__code__.co_filename.endswith(".py"):   # dataclasses generate others
            for node in ast.walk(ast.parse(textwrap.dedent(inspect.getsource(method)))):
                if isinstance(node, ast.Attribute) and isinstance(node.ctx, ast.Store) \
                        and ast.unparse(node.value) == "self":
                    yield node.attr


def describe_member(owner, name):
    """Returns None for a member that programs do not use."""
    member = inspect.getattr_static(owner, name)
    if isinstance(member, property):
        return {"kind": "attribute", **({"is writable": True} if member.fset else {})}
    member = getattr(owner, name, member)
    if inspect.isfunction(member):
        if name == "__init__" and any(map(is_hidden, typing.get_type_hints(member).values())):
            return None   # only the package can make its arguments
        return None if name == "__del__" else describe_function(member)
    if name.startswith("_"):
        return None
    return {"kind": "function"} if callable(member) else {"kind": "attribute", **describe_value(member)}


def describe_value(value):
    return {"value": repr(value)} if isinstance(value, (int, float, str, bytes, tuple, enum.Enum)) else {}


def describe_class(owner):
    """Yields (name, description) for each base, field, attribute and method, also the inherited ones."""
    for base in owner.__mro__[1:]:
        if not is_hidden(base) and base not in (abc.ABC, typing.Generic):
            yield f"<base {base.__name__}>", {}
    for name in getattr(owner, "__dataclass_fields__", ()):
        yield name, {"kind": "attribute"}
    for base in filter(is_ours, owner.__mro__):
        for name in assigned_attributes(base):
            if not name.startswith("_"):
                yield name, {"kind": "attribute", "is writable": True}
    for name in {name for base in owner.__mro__ for name in vars(base)}:
        if (not name.startswith("_") or name.endswith("__")) and (description := describe_member(owner, name)):
            yield name, description


def describe():
    for name, value in OFFERED.items():
        if inspect.isclass(value) and is_ours(value):
            yield name, {"kind": "class"}
            yield from ((f"{name}.{member}", description) for member, description in describe_class(value))
        elif inspect.isfunction(value) and is_ours(value):
            yield name, describe_function(value)
        elif description := describe_value(value):
            yield name, description


if __name__ == "__main__":
    print(json.dumps(dict(describe())))
