"""Implements the plugin protocol's gRPC service by calling an assignor."""

from __future__ import annotations

import logging
from collections.abc import Callable
from typing import Any

import grpc

from . import assignor_pb2 as pb
from . import columns, constraints
from ._cooperative import UnitAnswer
from .chooser import DECIDED, Chooser

COMPRESS_ABOVE = 4 << 20

log = logging.getLogger("assignkit_plugin")


class Failed(Exception):
    """A failed call, with its gRPC status code."""

    def __init__(self, code: grpc.StatusCode, message: str, trailer: tuple[tuple[str, bytes], ...] = ()):
        super().__init__(message)
        self.code = code
        self.trailer = trailer


class Service:
    """Forwards gRPC calls to an assignor. Calls run concurrently."""

    def __init__(self, assignor, name=None, version=None):
        if isinstance(assignor, type):
            assignor = assignor()
        self.name = name or getattr(assignor, "name", None)
        self.version = version or getattr(assignor, "version", "0.0.0")
        self.cooperative = bool(getattr(assignor, "cooperative", False))
        self._assign = getattr(assignor, "assign", assignor)
        self._chooses = isinstance(assignor, Chooser)
        self._user_data = getattr(assignor, "user_data", None)
        self._on_assignment = getattr(assignor, "on_assignment", None)
        self._signals = getattr(assignor, "signals", None)
        # An older assignor may have data attributes with these names.
        self._constraints = _method(assignor, "constraints")
        self._inputs = _method(assignor, "inputs")
        self._balances = bool(getattr(assignor, "balances_partitions", False))
        if not isinstance(self.name, str) or not callable(self._assign):
            raise TypeError(f"serve needs a function and a name, or an object with name and assign; got {assignor!r}")

    def add_to(self, server: grpc.Server) -> None:
        """Registers the service.

        go-plugin's own services are not needed: the application stops a plugin by closing its standard input.
        """
        handlers = {
            "Describe": _handler(self.describe, pb.DescribeRequest),
            "Assign": _handler(self.assign, pb.AssignRequest),
            "OnAssignment": _handler(self.on_assignment, pb.OnAssignmentRequest),
            "UserData": _handler(self.user_data, pb.UserDataRequest),
        }
        server.add_generic_rpc_handlers((grpc.method_handlers_generic_handler("assignkit.plugin.v1.AssignorService", handlers),))
        policy = {
            "Constraints": _handler(self.constraints, pb.ConstraintsRequest),
            "Balance": _handler(self.balance, pb.BalanceRequest),
        }
        service = grpc.method_handlers_generic_handler("assignkit.plugin.v1.PolicyService", policy)
        server.add_generic_rpc_handlers((service,))

    def describe(self, _request: pb.DescribeRequest) -> pb.DescribeResponse:
        protocol = pb.REBALANCE_PROTOCOL_COOPERATIVE if self.cooperative else pb.REBALANCE_PROTOCOL_EAGER
        return pb.DescribeResponse(
            name=self.name,
            version=self.version,
            rebalance_protocol=protocol,
            on_assignment=self._on_assignment is not None,
            user_data=self._user_data is not None,
            signals=self._looks_at(),
            constraints=self._constraints is not None,
            balance=self._balances,
            inputs=self._input_names(),
        )

    def _input_names(self) -> list[str]:
        names = [] if self._inputs is None else self._inputs()
        if isinstance(names, str):
            raise TypeError(f"inputs must return a list of names; got {names!r}")
        return sorted(set(names))

    def _looks_at(self) -> list[str]:
        names = [] if self._signals is None else self._signals()
        if isinstance(names, str):
            raise TypeError(f"signals must return a list of names; got {names!r}")
        return sorted(set(names))

    def assign(self, request: pb.AssignRequest) -> pb.AssignResponse:
        group = columns.group(request)
        try:
            answer = self._assign(group)
        except Exception as error:
            if not hasattr(error, DECIDED):
                raise
            decided = columns.response(group, getattr(error, DECIDED)).SerializeToString()
            raise _failed(error, (("assignkit-decided-bin", decided),)) from error
        response = columns.response(group, answer, self.cooperative)
        if response.HasField("unassigned"):
            # Only a Chooser returns a UnitAnswer, and its subclass may rebuild that.
            response.unassigned.declined = self._chooses or isinstance(answer, UnitAnswer)
        return response

    def constraints(self, request: pb.ConstraintsRequest) -> pb.ConstraintsResponse:
        if self._constraints is None:
            return pb.ConstraintsResponse()
        group = columns.group(request.group)
        return pb.ConstraintsResponse(**constraints.encode(group, self._constraints(group)))

    def balance(self, _request: pb.BalanceRequest) -> pb.BalanceResponse:
        return pb.BalanceResponse(of="partitions" if self._balances else "unknown")

    def on_assignment(self, request: pb.OnAssignmentRequest) -> pb.OnAssignmentResponse:
        given = columns.assignment(request)
        if self._on_assignment is not None:
            self._on_assignment(given)
        return pb.OnAssignmentResponse()

    def user_data(self, request: pb.UserDataRequest) -> pb.UserDataResponse:
        data = None if self._user_data is None else self._user_data(list(request.topics))
        return pb.UserDataResponse(user_data=data or b"")


def _method(assignor: object, name: str) -> Callable[..., Any] | None:
    found = getattr(assignor, name, None)
    return found if callable(found) else None


def _handler(method, request_type):
    def handle(request, context):
        try:
            answer = _answer(method, request)
        except Failed as error:
            context.set_trailing_metadata(error.trailer)
            context.abort(error.code, str(error))
        if len(answer) > COMPRESS_ABOVE:
            context.set_compression(grpc.Compression.Gzip)
        return answer

    return grpc.unary_unary_rpc_method_handler(handle, request_deserializer=request_type.FromString)


def _answer(method, request) -> bytes:
    """Calls a method and serializes its result. Converts every exception to Failed."""
    try:
        answer = method(request)
        size = answer.ByteSize()
        if size > columns.MAX_MESSAGE:
            message = f"the response is {size} bytes; the limit is {columns.MAX_MESSAGE}"
            raise Failed(grpc.StatusCode.RESOURCE_EXHAUSTED, message)
        return answer.SerializeToString()
    except Failed:
        raise
    except columns.Malformed as error:
        raise Failed(grpc.StatusCode.INVALID_ARGUMENT, f"invalid request: {error}") from error
    except BaseException as error:  # includes SystemExit: only the application stops the process
        raise _failed(error) from error


def _failed(error: BaseException, trailer: tuple[tuple[str, bytes], ...] = ()) -> Failed:
    """Logs the exception that is being handled, and returns the call's status."""
    log.exception("the assignor failed")
    return Failed(grpc.StatusCode.INTERNAL, f"{type(error).__name__}: {error}"[:1000], trailer)
