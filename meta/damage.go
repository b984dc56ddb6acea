package meta

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"
)

const restoreHint = "a running registry repairs this automatically; if it cannot, see `skerry status`, " +
	"or restore a backup with `skerry restore`"

// damage returns an ErrDamaged with the problem and the remedy.
func damage(format string, args ...any) error {
	return fmt.Errorf("%w: %s; %s", ErrDamaged, fmt.Sprintf(format, args...), restoreHint)
}

// guarded runs fn, which reads pages of a file that may be damaged. It returns ErrDamaged if the pages cannot be read.
func guarded(file string, fn func() error) (err error) {
	faults := debug.SetPanicOnFault(true)
	defer func() {
		debug.SetPanicOnFault(faults)
		if p := recover(); p != nil {
			err = mustDamage(file, p)
		}
	}()
	return fn()
}

// mustDamage converts a panic into ErrDamaged if damage caused it. It repeats all other panics. It must be called in
// the deferred function that recovered p, because the stack still shows the origin of the panic there.
//
// bbolt has no checksums, so it panics in many ways on invalid pages. A mapped page that the disk cannot read causes a
// fault at any access. debug.SetPanicOnFault turns the fault into a panic.
func mustDamage(file string, p any) error {
	_, fault := p.(interface{ Addr() uintptr })
	if !fault && !strings.HasPrefix(panicker(), "go.etcd.io/bbolt") {
		panic(p)
	}
	return damage("%s: %v", file, p)
}

// panicker returns the name of the function that panicked. That is the first function after those of the runtime, as
// seen from the running deferred function.
func panicker() string {
	pc := make([]uintptr, 64)
	frames := runtime.CallersFrames(pc[:runtime.Callers(0, pc)])
	panicking := false
	for more := true; more; {
		var f runtime.Frame
		f, more = frames.Next()
		inRuntime := strings.HasPrefix(f.Function, "runtime.")
		if panicking && !inRuntime {
			return f.Function
		}
		panicking = panicking || f.Function == "runtime.gopanic"
	}
	return ""
}
