package resource

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	_ "time/tzdata" // the machines of sites may have no files for time zones

	"k8s.io/apimachinery/pkg/api/validate/content"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"skerry.dev/skerry/appliance/plain/human"
)

// SiteKind is the name of the kind Site.
const SiteKind = "Site"

func siteKind() Kind {
	return Kind{
		Name: SiteKind, Group: "skerry.dev", Version: "v1", Plural: "sites", Short: "site", Many: true,
		funcs: kindFuncsOf(kindFuncs[*SiteObject]{fields: siteFields, validate: validateSite}),
	}
}

// The default and the limits of spec.every.
const (
	siteEvery    = 5 * time.Minute
	siteEveryMin = time.Second
	siteEveryMax = 24 * time.Hour
)

// A SiteObject is another registry that gets its images from this one.
type SiteObject struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	Spec   SiteSpec `json:"spec,omitempty"`
	Status *Brief   `json:"status,omitempty"`
}

// SiteSpec has the settings of a site.
type SiteSpec struct {
	Platforms []string         `json:"platforms,omitempty"`
	Every     *metav1.Duration `json:"every,omitempty"`
	Link      LinkLimits       `json:"link,omitzero"`
	TimeZone  string           `json:"timeZone,omitempty"`
	Managed   bool             `json:"managed,omitempty"`
}

// A Brief is the status of a Site or of a Rollout.
type Brief struct {
	State   string `json:"state,omitempty"`
	Problem string `json:"problem,omitempty"`
}

// SwaggerDoc explains the object.
func (SiteObject) SwaggerDoc() map[string]string {
	return map[string]string{
		"": "Site is another registry, for example on a ship, that gets its images from this one. Rollouts select " +
			"sites by their labels.",
		"spec":   "how the site fetches its images; all of it may be left out",
		"status": "what the site has reported; skerry site show has the details",
	}
}

// SwaggerDoc explains the fields.
func (SiteSpec) SwaggerDoc() map[string]string {
	return map[string]string{
		"platforms": "os/architecture[/variant] of which the site fetches images, such as linux/arm64; all by default",
		"every":     "how often the site polls for changes: 5m by default; from 1s to 24h",
		"link":      "how much the site may fetch, and when; its windows are in timeZone",
		"timeZone":  "the time zone of all windows of the site and of its rollouts, such as Europe/Oslo; UTC by default",
		"managed": "true: the site adopts preloaded tags, removes the images of former rollouts, and ends the grace " +
			"period of removed images if a download needs the space",
	}
}

// SwaggerDoc explains the fields.
func (Brief) SwaggerDoc() map[string]string {
	return map[string]string{
		"state":   "the state in one word, as in skerry site list and skerry rollout list",
		"problem": "why the state is not Ready",
	}
}

// Interval returns how often the site asks its centre.
func (s SiteSpec) Interval() time.Duration {
	if s.Every == nil {
		return siteEvery
	}
	return min(max(s.Every.Duration, siteEveryMin), siteEveryMax)
}

// LinkAt returns the limits of the link. Its windows are in UTC, by the offset that the time zone has at now.
func (s SiteSpec) LinkAt(now time.Time) (*Link, error) {
	zone, err := time.LoadLocation(s.TimeZone)
	if err != nil {
		return nil, fmt.Errorf("spec.timeZone: %w", err)
	}
	const week = 7 * day
	_, offset := now.In(zone).Zone()
	link := s.Link.limits()
	for i := range link.Windows {
		link.Windows[i].From = (link.Windows[i].From - offset/60 + week) % week
	}
	return link, nil
}

// ReadSite reads a stored object.
func ReadSite(doc []byte) (*SiteObject, error) {
	o := new(SiteObject)
	if err := json.Unmarshal(doc, o); err != nil {
		return nil, fmt.Errorf("read stored %s: %w", SiteKind, err)
	}
	return o, nil
}

// WithBrief returns the document of a Site or of a Rollout with a status.
func WithBrief(kind string, doc []byte, b Brief) ([]byte, error) {
	var o any = &SiteObject{Status: &b}
	if kind == RolloutKind {
		o = &RolloutObject{Status: &b}
	}
	if err := json.Unmarshal(doc, o); err != nil {
		return nil, fmt.Errorf("read stored %s: %w", kind, err)
	}
	return encode(o)
}

func siteFields() []Field {
	return slices.Concat(
		fields(Honoured, "", "spec.", `platforms every timeZone managed link.bytesPerSecond link.monthlyBytes
			link.windows[].days link.windows[].from link.windows[].to link.windows[].bytesPerSecond`),
		fields(Honoured, computed, "status.", `state problem`),
	)
}

func validateSite(o *SiteObject, p *problems) {
	for _, key := range slices.Sorted(maps.Keys(o.Labels)) {
		wrong := append(content.IsLabelKey(key), content.IsLabelValue(o.Labels[key])...)
		if len(wrong) > 0 {
			p.add("metadata.labels", "%q: no selector can name this label; expected letters, digits, -, _ and ., "+
				"such as kind=ship",
				key+"="+o.Labels[key])
		}
	}
	for i, platform := range o.Spec.Platforms {
		if !IsPlatform(platform) {
			p.add("spec.platforms["+itoa(i)+"]", "%q: expected os/architecture[/variant], such as linux/arm64", platform)
		}
	}
	if o.Spec.Every != nil && o.Spec.Every.Duration != o.Spec.Interval() {
		p.add("spec.every", "%s: expected from 1s to 24h", human.Duration(o.Spec.Every.Duration))
	}
	if _, err := time.LoadLocation(o.Spec.TimeZone); err != nil || strings.EqualFold(o.Spec.TimeZone, "Local") {
		p.add("spec.timeZone", "%q: expected the name of a time zone, such as Europe/Oslo", o.Spec.TimeZone)
	}
	validateLinkLimits(o.Spec.Link, p)
}
