package stored

// Limit has the digest keep so much at most.
func (d *Digest) Limit(most int) { d.most = most }
