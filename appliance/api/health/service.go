package health

import (
	"slices"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/tls"
)

// An Answer says whether pulls work, or whether pushes do. Programs read it, so a released one never changes.
type Answer string

// These are the answers.
const (
	Yes     Answer = "yes"
	Some    Answer = "some" // some can fail
	No      Answer = "no"
	Unknown Answer = "unknown"
)

// A Service is what clients can do at one node.
type Service struct {
	Pulls  Answer `json:"pulls"`
	Pushes Answer `json:"pushes"`
}

// ServiceOf answers whether images can be pulled and pushed. Each view that promises either must use it (ADR 269).
func ServiceOf(s api.Status) Service { return Service{Pulls: pulls(s), Pushes: pushes(s)} }

func pulls(s api.Status) Answer {
	switch connects := handshakes(s.TLS); {
	case !s.ReadReady, connects == No:
		return No
	case requestsCanFail(s), lacksContent(s), s.Partial && !s.WriteReady, connects == Some:
		return Some
	case s.Partial, len(s.Unknown) > 0, s.Cluster != nil && s.Cluster.PullsUnknown, connects == Unknown:
		return Unknown
	}
	return Yes
}

// pushes builds on WriteReady, which has the checks of /readyz/writes.
func pushes(s api.Status) Answer {
	switch connects := handshakes(s.TLS); {
	case !s.ReadReady, connects == No:
		return No
	case requestsCanFail(s):
		return Some
	case !s.WriteReady, hasProblem(s, problem.PushesPaused):
		return No
	case s.Storage.WriteError != "", s.Behind, connects == Some:
		return Some
	case s.Partial, connects == Unknown:
		return Unknown
	}
	return Yes
}

// handshakes answers whether clients get a certificate that has not expired.
func handshakes(t api.TLSStatus) Answer {
	expiredOutsideRoutes := func(c api.Certificate) bool { return c.Expired && c.From != tls.FromHosts }
	switch {
	case !slices.ContainsFunc(t.Certificates, func(c api.Certificate) bool { return c.Expired }):
		return Yes
	case t.MayPass, !slices.ContainsFunc(t.Certificates, expiredOutsideRoutes): // a route may have no clients
		return Unknown
	case slices.ContainsFunc(t.Certificates, func(c api.Certificate) bool { return !c.Expired }):
		return Some
	}
	return No
}

func requestsCanFail(s api.Status) bool {
	return s.Storage.Error != "" || hasProblem(s, problem.ServiceMisdirected)
}

// FirstScan ends the message of a node whose first scan is running. Release 1.11.0 searches for this text.
const FirstScan = "is still verifying its metadata after the start. Deletion waits for the result."

// lacksContent reports whether this node cannot provide some blobs, manifests or tags.
func lacksContent(s api.Status) bool {
	corrupt := slices.ContainsFunc(s.Integrity, func(p api.IntegrityProblem) bool {
		return p.Reason != string(problem.DeletionSuspended) && !p.Verifying()
	})
	return len(s.Quarantined)+len(s.Missing)+len(s.Lacking)+len(s.Disk.Unreadable) > 0 || corrupt ||
		s.Behind || s.Disk.LacksBlobs || s.Cluster != nil && s.Cluster.Lost+s.Cluster.Cut > 0
}

// Sentence returns the answers in words. It has no names or numbers, so all users may read it.
func (s Service) Sentence() string {
	switch s {
	case Service{Yes, Yes}:
		return "Images can be pulled and pushed."
	case Service{Yes, Some}:
		return "Images can be pulled, but pushes can fail."
	case Service{Yes, No}:
		return "Images can be pulled, but not pushed."
	case Service{Some, Yes}, Service{Some, Unknown}:
		return "Pulls of some images can fail."
	case Service{Some, Some}, Service{Unknown, Some}:
		return "Pulls and pushes can fail."
	case Service{Some, No}:
		return "Pulls of some images can fail, and pushes are rejected."
	case Service{Unknown, Yes}:
		return "It is unknown whether all pulls work."
	case Service{Unknown, No}:
		return "It is unknown whether all pulls work, and pushes are rejected."
	case Service{No, No}:
		return "Images cannot be pulled here."
	}
	return "It is unknown whether images can be pulled and pushed."
}
