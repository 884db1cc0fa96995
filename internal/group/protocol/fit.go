package protocol

import "github.com/assignkit/assignkit/strategy"

// Fit returns the longest prefix of list whose encoding in user data takes at
// most the given number of bytes. Truncating a hand-over hint is safe, because
// it only slows the hand-over down.
func Fit(list []strategy.TopicPartitions, room int) []strategy.TopicPartitions {
	room -= itemHead + 4
	for i := range list {
		room -= 2 + len(list[i].Topic) + 4
		n := len(list[i].Partitions)
		room -= 4 * n
		if room >= 0 {
			continue
		}

		fits := n - (-room+3)/4
		if fits <= 0 {
			return list[:i:i]
		}
		return append(list[:i:i], strategy.TopicPartitions{
			Topic: list[i].Topic, Partitions: list[i].Partitions[:fits:fits],
		})
	}
	return list
}

// HintRoom returns the bytes left for hints beside the assignor's user data.
func HintRoom(assignor []byte) int {
	return MaxUserData - len(userDataHead) - 1 - 4 - 4 - len(assignor) - 2*itemHead - 8
}

// Fits reports whether u can be encoded together with the assignor's user data.
func (u *UserData) Fits(assignor []byte) bool {
	own := *u
	own.Assignor = assignor
	_, err := own.measure()
	return err == nil
}
