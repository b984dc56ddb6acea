// Package lazy delays the work for package variables until their first use, so that commands start faster (ADR 127).
package lazy
