package setting

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/plain/human"
)

// A Shape is the form of a value in a file and on the command line.
type Shape int

// The shapes.
const (
	One    Shape = iota // one word
	Switch              // true or false; the flag needs no argument
	Many                // a list; in a variable, commas separate its words
)

// A Value parses words into a variable of the configuration, and formats the variable as words. Only the functions of
// this package can create a Value.
type Value interface {
	// Shape returns the form of the words that Set takes.
	Shape() Shape
	// Set parses the words and stores the result. If they are invalid, it keeps the old value and returns an error that
	// describes the valid input.
	Set(words []string) error
	// Texts returns the value as words that Set accepts.
	Texts() []string
	// Choices returns all words that Set accepts, or nil if they are not a short fixed list.
	Choices() []string

	restore(words []string)
}

var errNotOne = errors.New("expected one value")

type scalarValue[T any] struct {
	at      *T
	shape   Shape
	parse   func(string) (T, error)
	format  func(T) string
	choices []T
}

func (v scalarValue[T]) Shape() Shape    { return v.shape }
func (v scalarValue[T]) Texts() []string { return []string{v.format(*v.at)} }

func (v scalarValue[T]) Choices() (all []string) {
	for _, c := range v.choices {
		all = append(all, v.format(c))
	}
	return all
}

func (v scalarValue[T]) Set(words []string) error {
	if len(words) != 1 {
		return errNotOne
	}
	x, err := v.parse(words[0])
	if err == nil {
		*v.at = x
	}
	return err
}

func (v scalarValue[T]) restore(words []string) {
	if x, err := v.parse(words[0]); err == nil { // cannot fail, because the words come from Texts
		*v.at = x
	}
}

// Text returns a Value that accepts any word.
func Text(at *string) Value {
	same := func(s string) string { return s }
	return scalarValue[string]{at: at, parse: func(s string) (string, error) { return s, nil }, format: same}
}

// Choice returns a Value that accepts only the given words.
func Choice[T ~string](at *T, words ...T) Value {
	return scalarValue[T]{
		at: at, choices: words,
		parse: func(s string) (T, error) {
			if slices.Contains(words, T(s)) {
				return T(s), nil
			}
			return "", fmt.Errorf("%q: expected %s", s, or(words))
		},
		format: func(x T) string { return string(x) },
	}
}

// or joins words in the form "a, b or c".
func or[T ~string](words []T) string {
	var b strings.Builder
	for i, w := range words {
		switch {
		case i > 0 && i == len(words)-1:
			b.WriteString(" or ")
		case i > 0:
			b.WriteString(", ")
		}
		b.WriteString(string(w))
	}
	return b.String()
}

// OnOff returns a Value that accepts true or false.
func OnOff(at *bool) Value {
	return scalarValue[bool]{
		at: at, shape: Switch, format: strconv.FormatBool,
		parse: func(s string) (bool, error) {
			b, err := strconv.ParseBool(s)
			if err != nil {
				return false, fmt.Errorf("%q: expected true or false", s)
			}
			return b, nil
		},
	}
}

// OffOn is like [OnOff], but stores the opposite. It is for settings that are true by default.
func OffOn(at *bool) Value {
	v := OnOff(at).(scalarValue[bool])
	v.format = func(off bool) string { return strconv.FormatBool(!off) }
	parse := v.parse
	v.parse = func(s string) (bool, error) {
		on, err := parse(s)
		return !on, err
	}
	return v
}

// Number returns a Value that accepts a non-negative integer.
func Number[T int | uint64](at *T) Value {
	return number(at, 0, math.MaxInt64, "a non-negative integer")
}

type sizeValue struct{ Value }

// Size returns a Value that accepts a number of bytes, as [plain.Size] does.
func Size(at *int) Value {
	return sizeValue{scalarValue[int]{at: at, format: strconv.Itoa, parse: func(s string) (int, error) {
		n, err := plain.Size(s)
		return int(min(n, math.MaxInt)), err
	}}}
}

// Percent returns a Value that accepts an integer from 1 to 100.
func Percent(at *int) Value {
	return number(at, 1, 100, "an integer from 1 to 100, without a sign")
}

func number[T int | uint64](at *T, low, high uint64, want string) Value {
	return scalarValue[T]{
		at:     at,
		format: func(x T) string { return strconv.FormatUint(uint64(x), 10) },
		parse: func(s string) (T, error) {
			n, err := strconv.ParseUint(s, 10, 63)
			if err != nil || n < low || n > high {
				return 0, fmt.Errorf("%q: expected %s", s, want)
			}
			return T(n), nil
		},
	}
}

// Period returns a Value that accepts a positive duration, as [plain.Duration] reads it. If the default is 0, the Value
// also accepts "0", which means that the node determines the duration at startup.
func Period(at *time.Duration) Value {
	v := period(at, plain.Duration)
	v.format = func(d time.Duration) string { return strings.Replace(formatPeriod(d), "min", "m", 1) } // as Go writes it
	return v
}

// Age is [Period] for a duration that is usually days, as [plain.Age] reads it.
func Age(at *time.Duration) Value { return period(at, plain.Age) }

func period(at *time.Duration, read func(string) (time.Duration, error)) scalarValue[time.Duration] {
	none := *at == 0
	parse := func(s string) (time.Duration, error) {
		if none && s == "0" {
			return 0, nil
		}
		return Positive(s, read)
	}
	return scalarValue[time.Duration]{at: at, parse: parse, format: formatPeriod}
}

// Positive reads a duration with [plain.Duration] or [plain.Age], and rejects 0.
func Positive(s string, read func(string) (time.Duration, error)) (time.Duration, error) {
	d, err := read(s)
	if err == nil && d == 0 {
		return 0, fmt.Errorf("%q: must be longer than 0", s)
	}
	return d, err
}

func formatPeriod(d time.Duration) string {
	if d == 0 {
		return "0"
	}
	return human.Duration(d)
}

type listValue struct{ at *[]string }

// List returns a Value that accepts any number of non-empty words.
func List(at *[]string) Value { return listValue{at} }

func (v listValue) Shape() Shape           { return Many }
func (v listValue) Texts() []string        { return slices.Clone(*v.at) }
func (v listValue) Choices() []string      { return nil }
func (v listValue) restore(words []string) { *v.at = slices.Clone(words) }

func (v listValue) Set(words []string) error {
	if slices.Contains(words, "") {
		return errors.New("an element is empty")
	}
	*v.at = slices.Clone(words)
	return nil
}
