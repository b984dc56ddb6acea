package tour

import (
	"errors"
	"fmt"
	"regexp"
)

var (
	healthy = regexp.MustCompile(`(?s)can be pulled and pushed.*\nDegraded +False`)
	finding = regexp.MustCompile(`(?m)^(WARNING|CRITICAL): .*`)
)

// status accepts only one finding, because the nodes of a test share a machine.
func status(w *tour) {
	w.await(func() error {
		out, err := w.try(0, "", "skerry status -o wide")
		for _, line := range finding.FindAllString(out, -1) {
			err = errors.Join(err, contains(line, "The loss of one machine"))
		}
		if err != nil || !healthy.MatchString(out) {
			return errors.Join(fmt.Errorf("the registry has a problem:\n%s", out), err)
		}
		return nil
	})
}
