package stored

// Limit overrides MaxKeys for this digest.
func (d *Digest) Limit(most int) { d.most = most }
