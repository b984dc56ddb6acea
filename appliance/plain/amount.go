package plain

import (
	"errors"
	"fmt"
	"math/big"
	"strconv"
	"strings"
	"time"
	"unicode"

	"skerry.dev/skerry/appliance/lazy"
)

const (
	amountBytesMax = 64 // of the text of a size or a duration

	day    = 24 * time.Hour
	number = `(\d+\.?\d*|\.\d+)`
)

var (
	sizeForm     = lazy.Regexp(`^\+?` + number + `([eE][-+]?\d\d?)? *(?:([kKmMgGtTpPeE])([iI]?))?((?i:b|bytes?))?$`)
	grouped      = lazy.Regexp(`^\d{1,3}(,000|(,\d{3}){2,})[ A-Za-z]*$`)
	durationPart = lazy.Regexp(`^` + number + ` *(\pL+) *`)
	fewMinutes   = lazy.Regexp(`^([1-9]|1\d|2[0-4]) *m$`)

	errComma = errors.New("a comma can mean a fraction or thousands; write a fraction with a point, and thousands " +
		"without a separator")
	errDuration = errors.New("expected a duration such as 90s, 24h or 30d")
)

// Size reads a number of bytes: 500, 10GB, 10 GiB, 10G, 1.1Gi. Units with an i count in steps of 1024, and the others
// in steps of 1000. Fractions of a byte are rounded up. The error begins with the text.
func Size(text string) (int64, error) {
	n, err := size(spaced(text))
	return n, amountError(text, err)
}

func size(text string) (int64, error) {
	if grouped().MatchString(text) {
		text = strings.ReplaceAll(text, ",", "")
	}
	part := sizeForm().FindStringSubmatch(text)
	switch {
	case strings.Contains(text, ","):
		return 0, errComma
	case strings.HasPrefix(text, "-"):
		return 0, errors.New("expected a non-negative integer")
	case part == nil || len(text) > amountBytesMax:
		return 0, errors.New("expected a size such as 500MB, 10GiB or 10Gi")
	case part[2]+part[3] == "" && strings.Contains(part[1], "."):
		return 0, errors.New("expected an integer number of bytes, or a unit such as 1.5GB")
	}
	n, _ := new(big.Rat).SetString(part[1] + part[2]) // the pattern matches only decimal numbers
	step := big.NewRat(1000, 1)
	if part[4] != "" {
		step.SetInt64(1024)
	}
	for range strings.Index(" kmgtpe", strings.ToLower(part[3])) {
		n.Mul(n, step)
	}
	whole := new(big.Int).Quo(n.Num(), n.Denom())
	if !n.IsInt() {
		whole.Add(whole, big.NewInt(1))
	}
	if whole.Cmp(big.NewInt(1<<62)) > 0 {
		return 0, errors.New("expected at most 4 EiB")
	}
	return whole.Int64(), nil
}

// Duration reads a duration that is not negative: 0, 90s, 1h30m, 1.5d, 2w, 90 days. A day has 24 hours. Duration
// refuses months and years, because their lengths differ. The error begins with the text.
func Duration(text string) (time.Duration, error) {
	d, err := duration(strings.TrimPrefix(spaced(text), "+"))
	return d, amountError(text, err)
}

func duration(text string) (time.Duration, error) {
	switch {
	case text == "0":
		return 0, nil
	case strings.Contains(text, ","):
		return 0, errComma
	case strings.HasPrefix(text, "-"):
		return 0, errors.New("must not be negative")
	case text == "" || len(text) > amountBytesMax:
		return 0, errDuration
	}
	sum := new(big.Rat)
	for text != "" {
		part := durationPart().FindStringSubmatch(text)
		if part == nil {
			return 0, errDuration
		}
		unit, err := timeUnit(part[2])
		if err != nil {
			return 0, err
		}
		n, _ := new(big.Rat).SetString(part[1]) // the pattern matches only decimal numbers
		sum.Add(sum, n.Mul(n, big.NewRat(int64(unit), 1)))
		text = text[len(part[0]):]
	}
	whole := new(big.Int).Quo(sum.Num(), sum.Denom())
	if !whole.IsInt64() {
		return 0, errors.New("expected at most 292 years")
	}
	return time.Duration(whole.Int64()), nil
}

func timeUnit(name string) (time.Duration, error) {
	if name != "M" {
		name = strings.ToLower(name)
	}
	switch name {
	case "ns":
		return time.Nanosecond, nil
	case "us", "µs", "μs":
		return time.Microsecond, nil
	case "ms":
		return time.Millisecond, nil
	case "s", "sec", "secs", "second", "seconds":
		return time.Second, nil
	case "m", "min", "mins", "minute", "minutes":
		return time.Minute, nil
	case "h", "hr", "hrs", "hour", "hours":
		return time.Hour, nil
	case "d", "day", "days":
		return day, nil
	case "w", "week", "weeks":
		return 7 * day, nil
	case "M", "mo", "month", "months", "y", "yr", "year", "years":
		return 0, errors.New("months and years differ in length; write days, such as 30d or 365d")
	}
	return 0, errDuration
}

// Age is [Duration] for a time that is usually days. It rejects 6m, which is 6 minutes but is often meant as 6 months.
func Age(text string) (time.Duration, error) {
	part := fewMinutes().FindStringSubmatch(spaced(text))
	if part == nil {
		return Duration(text)
	}
	n, _ := strconv.Atoi(part[1]) // it has one or two digits
	return 0, fmt.Errorf("%q: m means minutes, not months; write %dmin for minutes, or %dd for months", text, n, n*30)
}

// spaced trims text, and replaces all kinds of spaces in it with ordinary ones.
func spaced(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) {
			return ' '
		}
		return r
	}, Trim(text))
}

// amountError puts text before err. It returns nil for nil.
func amountError(text string, err error) error {
	if err == nil {
		return nil
	}
	if typo := Stray(spaced(text)); typo != nil {
		err = typo
	}
	return fmt.Errorf("%.64q: %w", text, err)
}
