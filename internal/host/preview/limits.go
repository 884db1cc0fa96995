package preview

// MaxRounds limits the rounds of a cooperative rebalance that make no progress.
// Most assignors need two rounds in all. One that moves a few partitions at a
// time may take many more, while each withholds a partition for the first time.
const MaxRounds = 5

// DeployTooLarge is the problem of a deploy that a preview has not run with
// revisions, because of its size.
const DeployTooLarge = "too large to run again with revisions"
