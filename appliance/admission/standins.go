package admission

import (
	"context"
	"iter"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/record"
)

// A stand-in is a repository that answers under the name of another one: a plain name for a vendor's repository, or
// quay.io-443/team/app for quay.io/team/app. Such a pull also meets the gate of that other name (ADR 290). So the
// manifests of stand-ins get verdicts, although the gate itself does not cover them.

// standInGateKind has one record with the patterns of the gate that is in effect for stand-ins. It follows the gate
// only after the images that could be pulled before have got their passes.
const standInGateKind record.Kind[meta.Gate] = "StandInGate"

const standInGateName = "cluster"

// Upstreams are the Upstream objects by their names.
type Upstreams = iter.Seq2[string, resource.Upstream]

// NewForStandIns returns a Checker for which each repository is behind the gate.
func NewForStandIns(db *meta.DB) *Checker { return &Checker{db: db, standIns: true} }

// GatesAny reports whether stand-ins for one of the names must have passed the gate.
func (c *Checker) GatesAny(names []meta.RepoName) (bool, error) {
	gate, _, err := readStandInGate(c.db)
	return slices.ContainsFunc(names, gate.Covers), err
}

// VendorNames returns the names whose gate a plain name meets, if it stands in for the path of an upstream.
func VendorNames(u resource.Upstream, path meta.RepoName) (all []meta.RepoName) {
	for _, place := range placesOf(u) {
		all = append(all, meta.RepoName(place+"/"+naming.Path(u.Registry, string(path))))
	}
	return all
}

// placesOf returns the namespaces of a cache, and of the loaded images of its registry.
func placesOf(u resource.Upstream) []string {
	return slices.Compact([]string{u.Name, strings.ReplaceAll(naming.Host(u.Registry), ":", "-")})
}

// StandIns returns patterns for all repositories that can stand in for a name behind a gate. They may match more.
func StandIns(gate meta.Gate, upstreams Upstreams) (patterns meta.Gate) {
	if len(gate) == 0 {
		return nil
	}

	for _, alias := range naming.HubAliases() {
		for _, path := range pathsAt(gate, naming.Hub, naming.Hub) {
			patterns = append(patterns, alias+"/"+path)
		}
	}
	for _, pattern := range slices.Concat(gate, patterns) {
		host, path, below := strings.Cut(pattern, "/")
		if below && (naming.IsHost(host) || strings.ContainsAny(host, "*?")) {
			patterns = append(patterns, host+naming.DefaultPortSuffix+"/"+path)
		}
	}

	for _, u := range upstreams {
		if u.PlainNames == nil || !*u.PlainNames {
			continue
		}
		for _, place := range placesOf(u) {
			patterns = append(patterns, pathsAt(gate, place, u.Registry)...)
		}
	}

	slices.Sort(patterns)
	return slices.Compact(patterns)
}

// possiblePlainNames returns patterns for the plain names of all registries behind a gate, even without an upstream.
func possiblePlainNames(gate meta.Gate, upstreams Upstreams) (patterns meta.Gate) {
	for _, u := range upstreams {
		patterns = append(patterns, pathsAt(gate, u.Name, u.Registry)...)
	}
	for _, pattern := range gate {
		if host, _, _ := strings.Cut(pattern, "/"); naming.IsHost(host) {
			patterns = append(patterns, pathsAt(gate, host, host)...)
		}
	}
	return patterns
}

// pathsAt returns patterns for the paths of a registry that the gate covers below a place.
func pathsAt(gate meta.Gate, place, registry string) (paths []string) {
	for _, pattern := range gate {
		paths = append(paths, remainders(pattern, place+"/")...)
		if naming.SameHost(registry, naming.Hub) {
			paths = append(paths, remainders(pattern, place+"/"+naming.Official)...)
		}
	}
	return paths
}

// remainders returns the ends of a pattern that can follow prefix in a name that the pattern matches.
func remainders(pattern, prefix string) (all []string) {
	for at := range len(pattern) {
		inStar := pattern[at] == '*' && meta.MatchGlob(pattern[:at+1], prefix)
		if inStar || meta.MatchGlob(pattern[:at], prefix) {
			all = append(all, pattern[at:])
		}
	}
	return all
}

// UnpassedStandIns returns the manifests that need a pass only because their repositories can stand in for others.
func UnpassedStandIns(db *meta.DB, upstreams Upstreams) ([]meta.Unpassed, error) {
	gate, _, err := readStandInGate(db)
	if err != nil {
		return nil, err
	}
	return unpassedIn(db, StandIns(gate, upstreams), gate)
}

// unpassedIn returns the manifests without a pass in the repositories that patterns covers, and except does not.
func unpassedIn(db *meta.DB, patterns, except meta.Gate) ([]meta.Unpassed, error) {
	if len(patterns) == 0 {
		return nil, nil
	}
	return db.UnpassedIn(func(repo meta.RepoName) bool { return patterns.Covers(repo) && !except.Covers(repo) })
}

// syncStandInGate puts the gate into effect for stand-ins. Like [meta.Store.SetGate], it first passes the manifests
// without a verdict that the change would deny. So the images that are stored at an upgrade pass, too.
func syncStandInGate(ctx context.Context, store *meta.Store, upstreams Upstreams) error {
	before, stored, err := readStandInGate(store.DB)
	if err != nil {
		return err
	}
	next, err := store.Gate() // it is read second, so it is never older than the record
	if err != nil || slices.Equal(before, next) {
		return err
	}

	standIns := StandIns(next, upstreams)
	upgrade, err := store.LastUpgradeFrom111()
	if err != nil {
		return err
	}
	if upgrade != 0 && stored.Version == 0 { // spec.plainNames may be set only after the upgrade
		standIns = append(standIns, possiblePlainNames(next, upstreams)...)
	}

	stillGated := slices.Concat(next, StandIns(before, upstreams))
	unpassed, err := unpassedIn(store.DB, standIns, stillGated)
	if err != nil {
		return err
	}

	// If another caller was faster, some of these manifests may be newer than the gate.
	if _, now, err := readStandInGate(store.DB); err != nil || now.Version != stored.Version {
		return err
	}

	var passes []meta.Verdict
	for _, u := range unpassed {
		if u.Failure == "" {
			passes = append(passes, meta.Verdict{Repo: u.Repo, Digest: u.Digest})
		}
	}
	if err := store.SetVerdicts(ctx, passes); err != nil {
		return err
	}

	err = standInGateKind.Replace(ctx, store, stored, next)
	if now, _, unread := readStandInGate(store.DB); unread == nil && slices.Equal(now, next) {
		return nil // even if another caller has written it
	}
	return err
}

func readStandInGate(db *meta.DB) (gate meta.Gate, stored meta.Resource, err error) {
	stored, err = standInGateKind.Stored(db, "", standInGateName)
	if meta.Absent(err) {
		return nil, meta.Resource{Name: standInGateName}, nil
	}
	if err == nil {
		gate, err = standInGateKind.Decode(stored)
	}
	return gate, stored, err
}
