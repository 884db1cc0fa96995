package alias

import "testing"

func TestSameAndEqual(t *testing.T) {
	list := []int{1, 1, 2}
	for name, c := range map[string]struct {
		a, b        []int
		same, equal bool
	}{
		"one slice":     {list, list, true, true},
		"a copy":        {list, []int{1, 1, 2}, false, true},
		"a prefix":      {list, list[:2], false, false},
		"another start": {list[:1], list[1:2], false, true},
		"other values":  {list[:2], list[1:], false, false},
		"nil and empty": {nil, list[:0], true, true},
	} {
		if got := Same(c.a, c.b); got != c.same {
			t.Errorf("%s: Same = %v, want %v", name, got, c.same)
		}
		if got := Equal(c.a, c.b); got != c.equal {
			t.Errorf("%s: Equal = %v, want %v", name, got, c.equal)
		}
	}
}
