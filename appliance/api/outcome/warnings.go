package outcome

import (
	"context"
	"slices"
	"sync"
)

// WarningHeader is the response header with one warning in each value.
const WarningHeader = "Skerry-Warning"

// warningsMax limits the warnings of one request or command.
const warningsMax = 16

type warnings struct {
	mu    sync.Mutex // guards texts
	texts []string
}

type warningsKey struct{}

// WithWarnings returns a context that collects the warnings of one request or command.
func WithWarnings(ctx context.Context) context.Context {
	return context.WithValue(ctx, warningsKey{}, new(warnings))
}

// Warn adds warnings for the user, each only once. Without [WithWarnings], it does nothing. It is safe for concurrent
// use.
func Warn(ctx context.Context, texts ...string) {
	w, collects := ctx.Value(warningsKey{}).(*warnings)
	if !collects {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, text := range texts {
		if len(w.texts) < warningsMax && !slices.Contains(w.texts, text) {
			w.texts = append(w.texts, text)
		}
	}
}

// Warnings returns the warnings that ctx has collected so far.
func Warnings(ctx context.Context) []string {
	w, collects := ctx.Value(warningsKey{}).(*warnings)
	if !collects {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.texts)
}
