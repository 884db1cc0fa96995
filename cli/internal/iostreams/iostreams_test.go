package iostreams

import "testing"

func TestCommand(t *testing.T) {
	args := []string{"simulate", "--join=a", "it's", "", "billing-*", "a b", "skew <= 1", "é"}
	s := &Streams{Name: "assignctl", Args: args}

	got := s.Command()

	if want := `assignctl simulate --join=a 'it'"'"'s' '' 'billing-*' 'a b' 'skew <= 1' 'é'`; got != want {
		t.Errorf("Command() = %s, want %s", got, want)
	}
}
