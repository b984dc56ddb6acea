package meta

import "context"

// fleetsLevel is the level of the command Fleets.
const fleetsLevel = 12

// fleets is the command behind [Store.RequireFleets]. It only raises the level of the cluster.
type fleets struct{ stamp }

func (*change) fleets(*fleets) (any, error) { return nil, nil }

// RequireFleets returns [ErrLevel] unless all nodes know pinned rollouts and managed sites, which an older leader would
// ignore. After a success, no older node can join.
func (s *Store) RequireFleets(ctx context.Context) error { return s.require(ctx, fleets{s.stamp("")}) }

// KnowsFleets reports whether [Store.RequireFleets] would succeed. It changes nothing.
func (s *Store) KnowsFleets() bool { return s.allowed(typeOf(fleets{}), nil) == nil }
