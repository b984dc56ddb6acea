package object

import (
	"context"
	"fmt"
	"strings"
)

// Marks returns the names of the marks, by which the copies of a registry notice each other. This package does not
// interpret them. Marks returns an error if the bucket belongs to another registry.
func (s *Store) Marks(ctx context.Context) (names []string, err error) {
	if err := s.checkOwnership(ctx); err != nil {
		return nil, err
	}
	for o, err := range s.walk(ctx, marksDir) {
		if err != nil {
			return nil, fmt.Errorf("list marks: %w", err)
		}
		names = append(names, strings.TrimPrefix(o.Path(), marksDir+"/"))
	}
	return names, nil
}

// PutMark writes a mark. A call of [Store.Marks] must have succeeded before.
func (s *Store) PutMark(asked context.Context, name string) error {
	ctx, cancel := context.WithTimeoutCause(asked, s.cfg.RequestTimeout, errStalled)
	defer cancel()
	content := []byte("\n") // some stores take an empty object for a folder
	return s.explain(asked, s.backend.PutContent(ctx, marksDir+"/"+name, content))
}

// RemoveMark removes a mark. A missing mark is no error.
func (s *Store) RemoveMark(ctx context.Context, name string) error {
	return s.delete(ctx, marksDir+"/"+name)
}
