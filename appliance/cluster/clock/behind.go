package clock

// Behind reports whether the clock is known to be behind. The true time may then be any time after [Clock.Latest].
func (c *Clock) Behind() bool { return c.Status().Reason == "ClockBehind" }
