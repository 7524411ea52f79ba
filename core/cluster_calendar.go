package core

import "time"

// calendar computes the occurrences of a reservation. It keeps what they have in common, so it is for one goroutine.
type calendar struct {
	*Reservation

	// These are set by prepare. They are local times and seconds.
	clock         *localClock
	first, length int64

	// Every occurrence lies between these Unix times, if it is moved by whole periods. They are set by span.
	earliest, latest int64
	hasSpan          bool
}

func (r *Reservation) followsCalendar() bool {
	return time.Duration(r.Repeat) >= 24*time.Hour && (r.TimeZone != "" || r.Days != "")
}

func (c *calendar) prepare() {
	if c.clock != nil {
		return
	}
	c.clock = c.TimeZone.clock()
	c.first = c.clock.local(c.Start)
	c.length = c.clock.local(c.End) - c.first
	if c.length <= 0 { // it began just before the clock was set back
		c.length = max(c.End.Unix()-c.Start.Unix(), 1)
	}
}

// period returns the occurrence that is in effect at a time, or else the next one.
func (c *calendar) period(now time.Time) (start, end time.Time) {
	period := time.Duration(c.Repeat)
	if period <= 0 || now.Before(c.End) {
		return c.Start, c.End
	}
	if !c.followsCalendar() {
		passed := now.Sub(c.End) / period * period
		return c.Start.Add(passed).Add(period), c.End.Add(passed).Add(period)
	}
	c.prepare()
	step := int64(period / time.Second)
	for local := c.first + max((now.Unix()-c.End.Unix())/step, 1)*step; ; local += step {
		if c.Days != "" && step == 24*60*60 && isWeekend(local) != (c.Days == Weekends) {
			continue
		}
		start, end = c.clock.instant(local), c.clock.instant(local+c.length)
		if end.After(now) && end.After(start) {
			return start, end
		}
	}
}

func isWeekend(local int64) bool {
	day := time.Unix(local, 0).UTC().Weekday()
	return day == time.Saturday || day == time.Sunday
}

func (c *calendar) overlaps(other *calendar) bool {
	if c.followsCalendar() || other.followsCalendar() {
		return c.mayMeet(other) && c.overlapsInCalendar(other)
	}
	rare, frequent := c, other
	if rare.Repeat != 0 && (frequent.Repeat == 0 || frequent.Repeat > rare.Repeat) {
		rare, frequent = frequent, rare
	}
	// Each period divides the longer ones, so one occurrence stands for all.
	rareStart, rareEnd := rare.period(frequent.Start.Add(time.Duration(rare.Repeat)))
	start, end := frequent.period(rareStart)
	return rareStart.Before(end) && start.Before(rareEnd)
}

// mayMeet reports false if two repeating reservations have different times of the day or week, whatever their clocks do.
func (c *calendar) mayMeet(other *calendar) bool {
	shorter, longer := time.Duration(min(c.Repeat, other.Repeat)), time.Duration(max(c.Repeat, other.Repeat))
	if shorter <= 0 || shorter%time.Second != 0 || longer%shorter != 0 {
		return true
	}
	from, until := c.span()
	otherFrom, otherUntil := other.span()
	period := int64(shorter / time.Second)
	distance := ((otherFrom-from)%period + period) % period
	return distance < until-from || distance+otherUntil-otherFrom > period
}

func (c *calendar) span() (earliest, latest int64) {
	if c.hasSpan {
		return c.earliest, c.latest
	}
	c.earliest, c.latest, c.hasSpan = c.Start.Unix(), c.End.Add(time.Second-1).Unix(), true
	if c.followsCalendar() {
		c.prepare()
		low, high := c.clock.offsets(c.Start)
		c.earliest, c.latest = min(c.earliest, c.first-high), max(c.latest, c.first+c.length-low)
	}
	return c.earliest, c.latest
}

// overlapsInCalendar compares the occurrences of two weeks, or of a year if the clocks differ.
func (c *calendar) overlapsInCalendar(other *calendar) bool {
	days := 15
	if c.TimeZone != other.TimeZone {
		days = 373
	}
	var last time.Time
	for at := c.Start; last.IsZero() || at.Before(last); {
		start, end := c.period(at)
		otherStart, otherEnd := other.period(at)
		if overlap := start.Before(otherEnd) && otherStart.Before(end); overlap || !end.After(at) || !otherEnd.After(at) {
			return overlap
		}
		at = start
		if otherStart.After(start) {
			at = otherStart
		}
		if last.IsZero() {
			last = at.AddDate(0, 0, days)
		}
	}
	return false
}
