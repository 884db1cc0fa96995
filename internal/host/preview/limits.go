package preview

// MaxRounds limits the rounds of a cooperative rebalance that make no progress.
// A round makes progress if it withholds a partition for the first time. Most
// assignors need two rounds in all, but one that moves a few partitions at a
// time may need many more.
const MaxRounds = 5

// DeployTooLarge is the problem of a deploy that a preview has not run with
// revisions, because of its size.
const DeployTooLarge = "too large to run again with revisions"
