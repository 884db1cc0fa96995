import unittest

from assignkit_plugin import Group, Member, Topic
from assignor import Assignor


def assign(*members):
    return Assignor().assign(Group("group", 2, "a", [Topic("orders", 6)], list(members))).members


class AssignorTest(unittest.TestCase):
    """Checks this assignor's own policy.

    "assignctl plugin test" checks the rules that every assignor must follow.
    """

    def test_even(self):
        got = assign(Member("a", ["orders"]), Member("b", ["orders"]))
        self.assertEqual(got, {"a": {"orders": [0, 2, 4]}, "b": {"orders": [1, 3, 5]}})

    def test_sticky(self):
        got = assign(
            Member("a", ["orders"], owned={"orders": [0, 1, 2]}, generation=1),
            Member("b", ["orders"], owned={"orders": [3, 4, 5]}, generation=1),
            Member("c", ["orders"]),
        )
        self.assertEqual(got, {"a": {"orders": [0, 1]}, "b": {"orders": [3, 4]}, "c": {"orders": [2, 5]}})


if __name__ == "__main__":
    unittest.main()
