package chart

import (
	"context"
	"time"
)

// RenderWithin is Render with other limits.
func RenderWithin(ctx context.Context, q Request, duration time.Duration, memoryBytes int) (Result, error) {
	return q.within(ctx, duration, memoryBytes)
}
