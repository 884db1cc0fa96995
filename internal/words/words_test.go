package words

import (
	"cmp"
	"slices"
	"testing"
)

func TestClipCountsCharacters(t *testing.T) {
	for text, want := range map[string]string{
		"":     "",
		"abc":  "abc",
		"abcd": "abc...",
		"日本語":  "日本語",
		"日本語版": "日本語...",
	} {
		if got := Clip(text, 3); got != want {
			t.Errorf("Clip(%q, 3) = %q, want %q", text, got, want)
		}
	}
}

func TestCountAgreesWithItsNumber(t *testing.T) {
	for n, want := range []string{"0 members", "1 member", "2 members"} {
		if got := Count(n, "member"); got != want {
			t.Errorf("Count(%d) = %q, want %q", n, got, want)
		}
	}
}

func TestNaturalOrderIsTotal(t *testing.T) {
	sorted := []string{
		"a", "member-01", "member-1", "member-2", "member-2~2", "member-10", "member-10a",
		"member-99999999999999999999", "z",
	}
	for i, a := range sorted {
		for k, b := range sorted {
			if got, want := CompareNatural(a, b), cmp.Compare(i, k); got != want {
				t.Errorf("CompareNatural(%q, %q) = %d, want %d", a, b, got, want)
			}
		}
	}
}

func TestLongListsEndInACount(t *testing.T) {
	items := []string{"a", "b", "c"}
	for limit, want := range map[int]string{1: "a and 2 more", 2: "a, b and 1 more", 3: "a, b, c"} {
		if got := List(items, limit); got != want {
			t.Errorf("List(%q, %d) = %q, want %q", items, limit, got, want)
		}
	}

	for limit, want := range map[int][]string{1: {"a", "and 2 more"}, 3: {"a", "b", "c"}} {
		if got := First(items, limit); !slices.Equal(got, want) {
			t.Errorf("First(%q, %d) = %q, want %q", items, limit, got, want)
		}
	}
	if items[1] != "b" {
		t.Errorf("First changed its argument to %q, want it unchanged", items)
	}
}
