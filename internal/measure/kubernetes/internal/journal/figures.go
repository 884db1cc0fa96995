package journal

import "time"

// Figures sum up a journal.
type Figures struct {
	Loads float64       // state loads that began, per partition
	Cold  int           // assignments whose state was not loaded
	Delay time.Duration // the longest time until a record was first handled
	Lost  int           // stored records that were never handled
}

type position struct {
	partition int32
	offset    int64
}

// Measure sums up the events from a given time on. Stored has the number of
// records in each partition. Lost covers all of those, whatever their time.
func Measure(events []Event, from time.Time, stored []int64) Figures {
	var figures Figures
	loads := 0
	handled := map[position]int{}
	for _, event := range events {
		// Earlier events count here too: they decide whether a record is a
		// repeat.
		record := position{event.Partition, event.Offset}
		if event.Kind == Record {
			handled[record]++
		}
		if event.At.Before(from) {
			continue
		}

		switch {
		case event.Kind == Load:
			loads++
		case event.Kind == Cold:
			figures.Cold++
		case event.Kind == Record && handled[record] == 1:
			figures.Delay = max(figures.Delay, event.Delay)
		}
	}

	figures.Loads = float64(loads) / float64(len(stored))
	figures.Lost = countLost(handled, stored)
	return figures
}

func countLost(handled map[position]int, stored []int64) int {
	lost := 0
	for partition, records := range stored {
		for offset := range records {
			if handled[position{int32(partition), offset}] == 0 {
				lost++
			}
		}
	}
	return lost
}
