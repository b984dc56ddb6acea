package objects

import (
	"log/slog"

	"skerry.dev/skerry/kube/resource"
)

// LogLevel returns the level that the objects set. If it returns nil, the level in the settings of the node applies.
func (e *Effective) LogLevel() *slog.Level {
	switch e.Verbosity {
	case resource.DebugLog:
		return new(slog.LevelDebug)
	case resource.WarnLog:
		return new(slog.LevelWarn)
	default:
		return nil
	}
}
