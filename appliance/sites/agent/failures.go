package agent

// passFailures are the changes that a pass could not make. A pass that only looks attempts none, so it cannot find
// them. They are not stored, because each new leader starts with a pass.
type passFailures struct {
	err      error               // of the entire pass
	rejected map[string][]string // by the result of keyOf
}

// reject reports a change of tags that has failed.
func (j *rolloutJob) reject(why string) {
	j.fail("%s", why)
	j.rejected = append(j.rejected, why)
}

// failures returns the failures of a pass that has ended with err.
func (p *reconcilePass) failures(err error) passFailures {
	f := passFailures{err: err, rejected: map[string][]string{}}
	for _, j := range p.jobs {
		f.rejected[keyOf(j.Rollout)] = j.rejected
	}
	return f
}

// addEarlierFailures adds earlier failures to the rollouts that are still unfinished. It returns the error of the
// earlier pass.
func (p *reconcilePass) addEarlierFailures(f passFailures) error {
	for _, j := range p.jobs {
		if j.report.Waits != "" || j.report.Missing.Any() {
			j.report.Problems = append(j.report.Problems, f.rejected[keyOf(j.Rollout)]...)
		}
	}
	return f.err
}
