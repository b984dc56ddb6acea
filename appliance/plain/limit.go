package plain

import (
	"errors"
	"fmt"
)

// ErrLimit matches every error about input that is past a limit. The message of such an error names the limit.
var ErrLimit = errors.New("the input is past a limit")

type limitError string

func (e limitError) Error() string { return string(e) }

func (limitError) Is(target error) bool { return target == ErrLimit }

// Limitf returns an error that matches [ErrLimit], and has only the given message.
func Limitf(format string, args ...any) error { return limitError(fmt.Sprintf(format, args...)) }

// Bytes writes a limit in the largest unit that divides it, for example "16 MiB".
func Bytes(n int) string {
	switch {
	case n%(1<<20) == 0:
		return fmt.Sprintf("%d MiB", n>>20)
	case n%(1<<10) == 0:
		return fmt.Sprintf("%d KiB", n>>10)
	}
	return fmt.Sprintf("%d bytes", n)
}
