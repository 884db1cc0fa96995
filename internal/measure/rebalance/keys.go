package main

import (
	"math"
	"math/rand/v2"
	"slices"
)

// keyCount is how many keys each partition has.
const keyCount = 10_000

// A keySpace holds the cumulative weights of a partition's keys.
type keySpace []float64

// newKeySpace returns a Zipf distribution. With exponent 0 it is uniform.
func newKeySpace(exponent float64) keySpace {
	keys, sum := make(keySpace, keyCount), 0.0
	for i := range keys {
		sum += math.Pow(float64(i+1), -exponent)
		keys[i] = sum
	}
	return keys
}

// at returns a record's key. The key depends only on the partition and offset,
// so all clients get the same records and the journal need not store keys.
func (k keySpace) at(partition int32, offset int64) int {
	random := rand.New(rand.NewPCG(uint64(partition), uint64(offset)))
	key, _ := slices.BinarySearch(k, random.Float64()*k[len(k)-1])
	return key
}

// disordered counts records that were first delivered after a later record of
// their key. The deliveries are those of one partition, in order of time.
func (k keySpace) disordered(deliveries []delivery) (n int) {
	seen, highest := map[int64]bool{}, make([]int64, len(k))
	for _, d := range deliveries {
		key := k.at(d.partition, d.offset)
		if d.offset < highest[key] && !seen[d.offset] {
			n++
		}
		seen[d.offset], highest[key] = true, max(highest[key], d.offset)
	}
	return n
}

// parallelism returns how many workers these records can keep busy on average.
// Records with the same key and partition run one after another, so the key
// with the most records sets the minimum total time.
func (k keySpace) parallelism(deliveries []delivery) float64 {
	chains, longest := map[[2]int]int{}, 1
	for _, d := range deliveries {
		chain := [2]int{int(d.partition), k.at(d.partition, d.offset)}
		chains[chain]++
		longest = max(longest, chains[chain])
	}
	return float64(len(deliveries)) / float64(longest)
}
