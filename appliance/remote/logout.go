package remote

// LogOut ends all sessions. The next requests get their transports anew, and so trust the present certificates.
func (c *Client) LogOut() { c.sessions.Purge() }
