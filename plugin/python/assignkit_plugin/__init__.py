"""Write assignkit assignor plugins in Python.

A plugin's main module calls serve:

    from assignkit_plugin import serve
    serve(MyAssignor())

The assignor is an object with these attributes and methods:

    name                  The assignor's name in the Kafka protocol. It must never change.
    version               Optional. The plugin's version, for display. Defaults to "0.0.0".
    cooperative           Optional. True selects the cooperative protocol. If assign moves a partition that another
                          member still owns, serve then withholds it for a round. Defaults to False, which is eager.
    assign(group)         Returns the assignment, as {member_id: {topic: [partition, ...]}} or as an Answer.
    user_data(topics)     Optional. Returns bytes to send when a member joins.
    on_assignment(given)  Optional. Receives a member's Assignment.
    signals()             Optional. Returns the keys of Topic.signals and Member.signals that assign reads, such
                          as ["lag"]. Include "uptime" to read Member.uptime. Always return the same names;
                          only these signals are collected.
    constraints(group)    Optional. Returns the Constraints that the application's fallback obeys if assign fails.
    inputs()              Optional. Returns the optional inputs that assign reads, such as ["member.labels.tier"].
    balances_partitions   Optional. True if assign aims at partition counts in proportion to the members' capacities.

A subclass of Chooser defines choose, which picks the owner of one partition,
and inherits assign.

assign must be deterministic, independent of the order of members and topics, and keep no state between calls.
Methods are called concurrently from several threads. An exception fails the call: the application logs the
traceback and falls back to another assignor.

In a process that an application started, importing this package redirects standard output to standard error, because
the application uses standard output for the handshake.
"""

import os
import sys

from .choice import Choice
from .chooser import Chooser
from .constraints import Constraints
from .group import Answer, Assignment, Group, Member, Topic

__all__ = ["Answer", "Assignment", "Choice", "Chooser", "Constraints", "Group", "Member", "Topic", "serve"]

COOKIE = ("ASSIGNKIT_PLUGIN", "b0a1d1c5f8714e0e9d2d5c3f6f0e4a77")

_stdout = None


def _claim_stdout():
    """Reserves standard output for the handshake and redirects printed output to standard error."""
    global _stdout
    _stdout = os.dup(1)
    os.dup2(2, 1)
    if sys.stdout is not None:
        sys.stdout.reconfigure(line_buffering=True)


if os.environ.get(COOKIE[0]) == COOKIE[1]:
    _claim_stdout()


def serve(assignor, name=None, version=None):
    """Serves the assignor until the application stops the plugin or exits. Never returns.

    assignor is an object as described in the package docstring, a class of such objects, or just an assign function.
    name and version override the assignor's attributes; a plain function needs name.

    If the process was not started by an application, serve prints how to use the plugin and exits with status 1.
    """
    from .service import Service

    service = Service(assignor, name, version)
    if _stdout is None:
        program = os.path.basename(sys.argv[0])
        sys.exit(
            f"{program} is an assignor plugin ({service.name}) and must be started by an application. "
            "To use it, lock it:\n"
            f"  assignctl plugin lock --env PATH {program}"
        )
    from .process import run

    run(service, _stdout)
