package finished

import (
	"os"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

var sample = Set{
	TopicID: [16]byte{1, 2, 3, 4, 5}, Offset: 1000,
	Ranges: []Range{{1001, 1010, 7}, {1012, 1500, 7}, {1500, 1 << 40, 8}},
}

const sampleApplication = "état;1"

// Never change testdata/version1.txt, because existing groups have committed
// metadata in this format.
func TestVersion1Opens(t *testing.T) {
	stored, err := os.ReadFile("testdata/version1.txt")
	if err != nil {
		t.Fatal(err)
	}
	metadata := strings.TrimSpace(string(stored))
	if got, err := Decode(metadata, sample.TopicID, sample.Offset); err != nil || !slices.Equal(got, sample.Ranges) {
		t.Errorf("got %v and %v, want %v", got, err, sample.Ranges)
	}
	if got := Application(metadata); got != sampleApplication {
		t.Errorf("the application's metadata is %q", got)
	}
	if got, _ := sample.Encode(sampleApplication, MaxMetadata); got != metadata {
		t.Errorf("Encode returned %q, want %q", got, metadata)
	}
}

func TestDecodeRefusesForeignRanges(t *testing.T) {
	metadata, _ := sample.Encode(sampleApplication, MaxMetadata)
	refuses := func(what, metadata string, topicID [16]byte, offset int64) {
		t.Helper()
		if got, err := Decode(metadata, topicID, offset); err == nil || got != nil {
			t.Errorf("%s: got %v and %v", what, got, err)
		}
		if got := Application(metadata); got != sampleApplication {
			t.Errorf("%s: the application's metadata is %q", what, got)
		}
	}
	refuses("another offset", metadata, sample.TopicID, sample.Offset+1)
	refuses("another topic", metadata, [16]byte{9}, sample.Offset)
	refuses("version 2", strings.Replace(metadata, ":1:", ":2:", 1), sample.TopicID, sample.Offset)
	end := strings.Index(metadata, ";")
	for i := len(prefix); i < end; i++ {
		refuses("cut short", metadata[:i]+metadata[end:], sample.TopicID, sample.Offset)
		refuses("a byte less", metadata[:i]+metadata[i+1:], sample.TopicID, sample.Offset)
	}
	if got, err := Decode(metadata, [16]byte{}, sample.Offset); err != nil || len(got) == 0 {
		t.Errorf("with an unknown topic id: got %v and %v", got, err)
	}
	if got, err := Decode("plain", sample.TopicID, 0); got != nil || err != nil || Application("plain") != "plain" {
		t.Errorf("without ranges: got %v and %v", got, err)
	}
}

func TestEncodeKeepsTheFirstRangesThatFit(t *testing.T) {
	set := Set{Offset: 1 << 50}
	for i := range int64(1000) {
		from := set.Offset + i*16_000 + 1
		set.Ranges = append(set.Ranges, Range{from, from + 15_999, 100_000})
	}
	if _, complete := set.Encode("", MaxMetadata); !complete {
		t.Error("1,000 unfinished records do not fit")
	}
	for size := 0; size <= MaxMetadata; size += 64 {
		application := strings.Repeat("é", size/2)
		metadata, complete := set.Encode(application, MaxMetadata)
		got, err := Decode(metadata, set.TopicID, set.Offset)
		if err != nil || !slices.Equal(got, set.Ranges[:len(got)]) || complete != (len(got) == len(set.Ranges)) {
			t.Errorf("beside %d bytes: %d ranges, complete %t, error %v", size, len(got), complete, err)
		}
		if len(metadata) > MaxMetadata || !utf8.ValidString(metadata) || Application(metadata) != application {
			t.Errorf("beside %d bytes: got %q", size, metadata)
		}
	}
}

func FuzzDecodeRanges(f *testing.F) {
	f.Add([]byte{5, 3, 7, 9, 4, 1})
	f.Add([]byte{5, 2})
	f.Add([]byte{5, 2, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f})
	f.Fuzz(func(t *testing.T, data []byte) {
		ranges, _ := decodeRanges(data, 5)
		end := int64(5)
		for _, r := range ranges {
			if r.From < end || r.To <= r.From {
				t.Fatalf("got %v", ranges)
			}
			end = r.To
		}
	})
}
