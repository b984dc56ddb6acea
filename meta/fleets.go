package meta

// fleetsLevel is the level of the command Fleets.
const fleetsLevel = 12

// fleets is a command behind [Store.Require]. It only raises the level of the cluster.
type fleets struct{ stamp }

func (*commandTx) fleets(*fleets) (any, error) { return nil, nil }

// KnowsFleets reports whether all nodes know the features of release 1.2. It changes nothing.
func (s *Store) KnowsFleets() bool { return s.allowed(typeOf(fleets{}), nil) == nil }
