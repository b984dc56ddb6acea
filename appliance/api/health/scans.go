package health

import (
	"cmp"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/kube/resource"
)

const scanner = "scanner/" + resource.SingleName

// gateWaitMax is how long an image may wait for its verdict without a warning.
const gateWaitMax = 2 * time.Minute

func scans(s *api.ScansStatus, now time.Time) (all []problem.Problem) {
	if s == nil {
		return nil
	}
	all = gate(s.Gate, now)
	if s.Error != "" {
		return append(all, problem.ScansUnavailable.New(s.Error).About(scanner))
	}
	if s.Replaces != "" {
		all = append(all, problem.ScanNodeReplaced.New("To keep the scans there, run: "+
			plain.Command("skerry", "patch", "scanner", "cluster", "-p", `{"spec":{"node":"`+s.Node+`"}}`)).
			About(scanner).Titled("Node "+s.Node+" scans, because "+s.Replaces+" has left the cluster."))
	}
	for _, p := range s.Problems {
		all = append(all, problem.Reason(p.Reason).New(p.Detail).Titled(p.Message).About(scanner))
	}
	if len(s.AllowlistNotes) > 0 {
		all = append(all, problem.ScanAllowlistIdle.New(strings.Join(s.AllowlistNotes, " ")+" Run: skerry scanner edit").
			About(scanner))
	}
	if n := s.CriticalInUse; n > 0 { // not about the scanner, which works
		all = append(all, problem.CriticalImagesInUse.New("Run: skerry scan").Affecting(s.CriticalRepositories...).
			Titled(human.Count(n, "image in use has", "images in use have")+" a critical vulnerability that has a fix."))
	}
	if s.Database != nil && s.Database.Stale {
		all = append(all, problem.ScanDatabaseStale.New(s.Age(now)+"; import a new database, and check the clock").
			About(scanner))
	}
	return all
}

func gate(s *api.GateStatus, now time.Time) (all []problem.Problem) {
	if s == nil {
		return nil
	}
	if s.Error != "" || s.Changing {
		all = append(all, problem.GateNotInEffect.New("The gate is now: "+s.String()).About(scanner))
	}
	if s.Waiting > 0 && now.Sub(s.WaitingSince).Abs() > gateWaitMax {
		all = append(all, problem.GateImagesWait.New("Run: skerry scan "+s.WaitingLongest).About(scanner).
			Titled(human.Count(s.Waiting, "image waits", "images wait")+" for a scan, and cannot be pulled."))
	}
	if s.DeniedTags > 0 {
		names := strings.Join(s.DeniedTagNames, ", ")
		if s.DeniedTags > len(s.DeniedTagNames) {
			names += " and others"
		}
		all = append(all, problem.GateTagsDenied.
			New("The gate denies "+names+". Push a fixed image, or run: skerry tag revert "+cmp.Or(s.DeniedTagNames...)).
			Affecting(s.AllDeniedTags...).
			Titled(human.Count(s.DeniedTags, "tag that machines could pull has", "tags that machines could pull have")+
				" moved to a failed image."))
	}
	return all
}
