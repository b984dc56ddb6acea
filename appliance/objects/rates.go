package objects

import (
	"strings"

	"skerry.dev/skerry/kube/resource"
)

// RateWarnings describes the bandwidth limits that were probably meant as bits, each with the name of its object.
func (o *Objects) RateWarnings() (all []string, err error) {
	for _, kind := range []string{resource.UpstreamKind, resource.ZoneKind, resource.SiteKind} {
		stored, err := o.Meta.Resources(kind)
		if err != nil {
			return nil, err
		}
		for _, r := range stored {
			warnings, err := resource.RateWarnings(r.Doc)
			if err != nil {
				return nil, err
			}
			for _, text := range warnings {
				all = append(all, strings.ToLower(kind)+"/"+r.Name+": "+text)
			}
		}
	}
	return all, nil
}
