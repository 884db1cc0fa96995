"""Checks what a Chooser's author sees after a mistake."""

import copy
import unittest
from collections.abc import Callable
from typing import Any

from assignkit_plugin import Answer, Choice, Chooser, Constraints, Group, Member, Topic

MEMBERS = [
    Member("barred", ["orders"]),
    Member("draining", ["orders"], draining=True),
    Member("full", ["orders"]),
    Member("good", ["orders"]),
    Member("other", ["payments"]),
]
GROUP = Group("group", 1, "good", [Topic("orders", 1)], MEMBERS)
CONSTRAINTS = Constraints(eligible=lambda m, t, p: m.id != "barred", limit=lambda m: 0 if m.id == "full" else None)


def assign(function: Callable[[Choice], Any], stated: Any = lambda self, group: CONSTRAINTS) -> Answer:
    class Assignor(Chooser):
        choose = staticmethod(function)
        constraints = stated

    return Assignor().assign(GROUP)


class MistakesTest(unittest.TestCase):
    def test_member_not_offered(self) -> None:
        for member, want in [
            (MEMBERS[0], "is not eligible"),
            (MEMBERS[1], "is draining"),
            (MEMBERS[2], "is at its limit"),
            (MEMBERS[4], "does not subscribe"),
            (Member("stranger", []), "is not in the group"),
        ]:
            with self.assertRaisesRegex(ValueError, f"orders:0.*'{member.id}', which {want}"):
                assign(lambda c, member=member: c.members.append(member) or member)

    def test_member_already_declined(self) -> None:
        with self.assertRaisesRegex(ValueError, "'good', which is not among the members to choose from"):
            assign(lambda c: MEMBERS[3] if c.members[0].draining else None)

    def test_id_instead_of_member(self) -> None:
        with self.assertRaisesRegex(TypeError, "orders:0.*'good'.*return one of Choice.members, or None"):
            assign(lambda c: c.members[0].id)

    def test_exception(self) -> None:
        want = r"test_mistakes.py:\d+, for orders:0 with members \[good\] and owner None: KeyError: 'tier'"
        with self.assertRaisesRegex(RuntimeError, want):
            assign(lambda c: c.members.pop().labels["tier"])

    def test_wrong_signature(self) -> None:
        with self.assertRaisesRegex(RuntimeError, "choose failed, for orders:0.*missing 2 required"):
            assign(lambda readers, owner, counts: owner)

    def test_no_function(self) -> None:
        with self.assertRaisesRegex(TypeError, "choose"):
            Chooser()

    def test_bad_constraints(self) -> None:
        for stated, want in [(CONSTRAINTS, "must be a method"), (lambda self, group: None, "must return")]:
            with self.assertRaisesRegex(TypeError, f"constraints {want}"):
                assign(lambda c: c.members[0], stated)

    def test_copy_and_count_of_none_are_allowed(self) -> None:
        got = assign(lambda c: copy.copy(c.members[c.count(None) + c.count_in_topic(None)]))
        self.assertEqual(got.members["good"], {"orders": [0]})

    def test_choice_made_by_hand(self) -> None:
        c = Choice("orders", 0, [], MEMBERS, None, GROUP)
        self.assertEqual((c.count(MEMBERS[0]), c.count_in_topic(MEMBERS[0])), (0, 0))
