package cache

// DeltaNote returns why layers of the registry called host come in full although deltas would pay, or "".
func (c *Cache) DeltaNote(host string) string {
	sendsDeltas := c.Links.toCentre(host) != nil || c.Client.IsSkerry(host+"/any")
	if c.Deltas == nil || !sendsDeltas || !c.Links.bandwidthScarce(host) {
		return ""
	}
	return c.Deltas.Note(host)
}
