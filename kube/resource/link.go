package resource

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"

	"skerry.dev/skerry/appliance/lazy"
)

// LinkLimits are the bandwidth limit, the monthly budget and the time windows of a link.
type LinkLimits struct {
	BytesPerSecond *resource.Quantity `json:"bytesPerSecond,omitempty"`
	MonthlyBytes   *resource.Quantity `json:"monthlyBytes,omitempty"`
	Windows        []LinkWindow       `json:"windows,omitempty"`
}

// An UpstreamLink has the limits of the link to an upstream.
type UpstreamLink struct {
	LinkLimits     `json:",inline"`
	WhenSpent      string `json:"whenSpent,omitempty"`
	OutsideWindows string `json:"outsideWindows,omitempty"`
}

// A LinkWindow is a time of the day, in UTC, on some days of the week.
type LinkWindow struct {
	Days           []string           `json:"days,omitempty"`
	From           string             `json:"from"`
	To             string             `json:"to"`
	BytesPerSecond *resource.Quantity `json:"bytesPerSecond,omitempty"`
}

// The values of whenSpent and outsideWindows.
const (
	onlyClients = "ClientsOnly"
	onlyNothing = "Nothing"
)

// SwaggerDoc explains the fields.
func (LinkLimits) SwaggerDoc() map[string]string {
	return map[string]string{
		"bytesPerSecond": "the bandwidth limit in bytes per second for all nodes together, such as 250k or 2M",
		"monthlyBytes":   "the download budget per calendar month (UTC) for all nodes together, such as 50Gi",
		"windows": "when background transfers run: mirrors, replicas, and the remaining layers of partly pulled " +
			"images. If empty, they run at any time.",
	}
}

// SwaggerDoc explains the fields.
func (UpstreamLink) SwaggerDoc() map[string]string {
	return map[string]string{
		"": "limits for the link to the registry; unlimited by default",
		"whenSpent": "ClientsOnly (default): after monthlyBytes, only downloads that clients wait for continue until " +
			"the next month; Nothing: the registry is not contacted until then, and cached images are served",
		"outsideWindows": "ClientsOnly (default): downloads that clients wait for run at any time; Nothing: " +
			"the registry is not contacted outside the windows",
	}
}

// SwaggerDoc explains the fields.
func (LinkWindow) SwaggerDoc() map[string]string {
	return map[string]string{
		"days":           "the days on which the window starts, such as Sat, Sunday or Mon-Fri; every day by default",
		"from":           "the start time in UTC, such as 22:00",
		"to":             "the end time, such as 06:00 or 24:00; a time that is not after from is on the next day",
		"bytesPerSecond": "the bandwidth limit in bytes per second during this window; it overrides the limit of the link",
	}
}

// A Link has the settings of an [UpstreamLink], or of the link of a zone, as numbers.
type Link struct {
	Rate    int64 // bytes per second; 0 means no limit
	Monthly int64 // bytes; 0 means no limit
	Strict  bool  // nothing is downloaded after Monthly is used up
	Windows []Window
	Closed  bool // nothing is downloaded outside the windows
}

// A Window is a period of every week, in UTC.
type Window struct {
	From int   // minutes since Sunday began
	For  int   // minutes
	Rate int64 // bytes per second; 0 means the rate of the link
}

func weekdays() []string { return []string{"Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"} }

const day = 24 * 60 // minutes

// link returns the settings of l, which must be valid. It returns nil if l is nil.
func (l *UpstreamLink) link() *Link {
	if l == nil {
		return nil
	}
	is := l.limits()
	is.Strict = l.WhenSpent == onlyNothing
	is.Closed = l.OutsideWindows == onlyNothing
	return is
}

func (l LinkLimits) limits() *Link {
	is := &Link{Rate: amount(l.BytesPerSecond), Monthly: amount(l.MonthlyBytes)}
	for _, w := range l.Windows {
		from, _ := parseTimeOfDay(w.From)
		to, _ := parseTimeOfDay(w.To)
		if to <= from {
			to += day
		}
		for i, name := range weekdays() {
			if len(w.Days) == 0 || slices.Contains(w.Days, name) {
				is.Windows = append(is.Windows, Window{i*day + from, to - from, amount(w.BytesPerSecond)})
			}
		}
	}
	return is
}

// ReadWindows parses one window from each line, such as "22:00-06:00" or "Sat Sun 06:00-22:00".
func ReadWindows(lines []string) ([]Window, error) {
	var l LinkLimits
	for _, line := range lines {
		words := strings.Fields(line)
		last := max(0, len(words)-1)
		from, to, _ := strings.Cut(strings.Join(words[last:], ""), "-")
		var days []string
		if last > 0 {
			days = readDays(strings.Join(words[:last], " "))
		}
		_, err := parseTimeOfDay(from)
		if _, wrong := parseTimeOfDay(to); err != nil || wrong != nil || slices.ContainsFunc(days, notWeekday) {
			return nil, fmt.Errorf("%q: expected times in UTC, such as 22:00-06:00, or days and times, "+
				"such as Sat Sun 06:00-22:00", line)
		}
		l.Windows = append(l.Windows, LinkWindow{Days: days, From: from, To: to})
	}
	return l.limits().Windows, nil
}

func notWeekday(s string) bool { return !slices.Contains(weekdays(), s) }

func amount(q *resource.Quantity) int64 {
	if q == nil {
		return 0
	}
	return q.Value()
}

var clockPattern = lazy.Regexp(`^(\d\d?):(\d\d)$`)

// parseTimeOfDay parses a time of the day, and returns the minutes since midnight.
func parseTimeOfDay(s string) (int, error) {
	parts := clockPattern().FindStringSubmatch(s)
	if parts == nil {
		return 0, fmt.Errorf("%q: expected a time of day, such as 22:00", s)
	}
	hours, _ := strconv.Atoi(parts[1])
	minutes, _ := strconv.Atoi(parts[2])
	if minutes > 59 || hours*60+minutes > day {
		return 0, fmt.Errorf("%q: expected a time of day, such as 22:00", s)
	}
	return hours*60 + minutes, nil
}

func validateLink(l *UpstreamLink, p *problems) {
	if l == nil {
		return
	}
	validateLinkLimits(l.LinkLimits, p)
	oneOf(p, "spec.link.whenSpent", l.WhenSpent, "", onlyClients, onlyNothing)
	oneOf(p, "spec.link.outsideWindows", l.OutsideWindows, "", onlyClients, onlyNothing)
}

func validateLinkLimits(l LinkLimits, p *problems) {
	validateRate(l.BytesPerSecond, "spec.link.bytesPerSecond", p)
	validateAmount(l.MonthlyBytes, "spec.link.monthlyBytes", p)
	validateWindows(l.Windows, "spec.link.windows", p)
}

func validateWindows(windows []LinkWindow, path string, p *problems) {
	if len(windows) > windowsMax {
		p.add(path, "%d windows: the limit is %d", len(windows), windowsMax)
		return
	}
	for i, w := range windows {
		at := path + "[" + itoa(i) + "]."
		validateRate(w.BytesPerSecond, at+"bytesPerSecond", p)
		for j, name := range w.Days {
			oneOf(p, at+"days["+itoa(j)+"]", name, weekdays()...)
		}
		if _, err := parseTimeOfDay(w.From); err != nil {
			p.add(at+"from", "%v", err)
		}
		if _, err := parseTimeOfDay(w.To); err != nil {
			p.add(at+"to", "%v", err)
		}
	}
}

// rateMin is the lowest rate in bytes per second. A lower rate is almost always a missing unit, such as 2 for 2M.
const rateMin = 1000

func validateRate(q *resource.Quantity, at string, p *problems) {
	if q != nil && q.Value() > 0 && q.Value() < rateMin && q.CmpInt64(q.Value()) == 0 {
		p.add(at, "%s bytes a second: expected %d at least, such as 250k or 2M", q, rateMin)
		return
	}
	validateAmount(q, at, p)
}

// validateAmount reports an amount that is not a positive whole number. A fraction such as 20m is a typo for 20M.
func validateAmount(q *resource.Quantity, at string, p *problems) {
	if q != nil && (q.Value() <= 0 || q.CmpInt64(q.Value()) != 0) {
		p.add(at, "%s: expected a number of bytes, such as 20M or 500Gi; without the field there is no limit", q)
	}
}
