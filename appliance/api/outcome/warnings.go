package outcome

import (
	"context"
	"slices"
	"strings"
	"sync"
)

// WarningHeader is the response header with one warning in each value.
const WarningHeader = "Skerry-Warning"

// warningsMax limits the warnings of one request or command.
const warningsMax = 16

// unfinishedPrefix marks the warnings of [WarnUnfinished]. Commands of other versions read it, so it must not change.
const unfinishedPrefix = "not finished: "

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
		decidesExit := isUnfinished(text) && !slices.ContainsFunc(w.texts, isUnfinished)
		if (len(w.texts) < warningsMax || decidesExit) && !slices.Contains(w.texts, text) {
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

// WarnUnfinished adds a warning that a part of the requested work is not done. The command then exits with 3 (I12).
func WarnUnfinished(ctx context.Context, text string) { Warn(ctx, unfinishedPrefix+text) }

// Unfinished returns the texts of [WarnUnfinished] that ctx has collected so far.
func Unfinished(ctx context.Context) (all []string) {
	for _, warning := range Warnings(ctx) {
		if text, is := strings.CutPrefix(warning, unfinishedPrefix); is {
			all = append(all, text)
		}
	}
	return all
}

func isUnfinished(warning string) bool { return strings.HasPrefix(warning, unfinishedPrefix) }
