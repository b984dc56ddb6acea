package resource

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"

	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/meta"
)

// RolloutKind is the name of the kind Rollout.
const RolloutKind = "Rollout"

func rolloutKind() Kind {
	return Kind{
		Name: RolloutKind, Group: "skerry.dev", Version: "v1", Plural: "rollouts", Short: "rollout", Many: true,
		funcs: kindFuncsOf(kindFuncs[*RolloutObject]{fields: rolloutFields, validate: validateRollout}),
	}
}

const (
	// RolloutImagesMax limits the images of a rollout.
	RolloutImagesMax = 5000
	// rolloutConcurrency is the default of spec.maxConcurrency.
	rolloutConcurrency = 100
)

// A RolloutObject names images, and selects the sites that must have them.
type RolloutObject struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	Spec   RolloutSpec `json:"spec,omitempty"`
	Status *Brief      `json:"status,omitempty"`
}

// RolloutSpec has the settings of a rollout.
type RolloutSpec struct {
	Sites          *metav1.LabelSelector `json:"sites,omitempty"`
	Images         []RolloutImages       `json:"images,omitempty"`
	MaxConcurrency *int                  `json:"maxConcurrency,omitempty"`
	Windows        []RolloutWindow       `json:"windows,omitempty"`
	Paused         bool                  `json:"paused,omitempty"`
	Revision       digest.Digest         `json:"revision,omitempty"`
}

// The values of spec.images[].order.
const (
	OrderVersion = "version"
	OrderPushed  = "pushed"
)

// IsVersion reports whether a tag is a version for [OrderVersion]. A bare number is none, even with a suffix, because
// it may be a commit or a date.
func IsVersion(tag string) bool {
	numbers, _, _ := strings.Cut(tag, "-")
	return strings.ContainsAny(numbers, "v.") && len(ByVersion([]string{tag})) == 1
}

// RolloutImages selects tags of one repository, or of each repository in a namespace.
type RolloutImages struct {
	Repository string `json:"repository"`
	TagFilter  `json:",inline"`
	Newest     int    `json:"newest,omitempty"`
	Order      string `json:"order,omitempty"`
}

// Namespace returns team if the entry has the pattern team/*. Otherwise it returns the repository and false.
func (i RolloutImages) Namespace() (name string, ok bool) {
	return strings.CutSuffix(i.Repository, "/*")
}

// A RolloutWindow is a time of the day on some days of the week, in the time zone of each site.
type RolloutWindow struct {
	Days []string `json:"days,omitempty"`
	From string   `json:"from"`
	To   string   `json:"to"`
}

// SwaggerDoc explains the object.
func (RolloutObject) SwaggerDoc() map[string]string {
	return map[string]string{
		"": "Rollout names images of this registry, and selects the sites that must have them. The images have the " +
			"same names at the sites.",
		"spec":   "which images go to which sites",
		"status": "how far the sites are; skerry rollout list has the details",
	}
}

// SwaggerDoc explains the fields.
func (RolloutSpec) SwaggerDoc() map[string]string {
	return map[string]string{
		"sites":          "selects sites by their labels; without it, all sites",
		"images":         "the repositories and their tags; at most 5000 images together",
		"maxConcurrency": "how many sites fetch at the same time; 100 without it",
		"windows":        "when tags that a site has already may move or go; without any, always. New tags do not wait.",
		"paused": "true: the rollout takes no new images, and sites fetch and move nothing for it. " +
			"A file without this field keeps a pause; false ends it.",
		"revision": "pins the rollout to the revision with this digest. A file without this field keeps a pin; " +
			`with "", the rollout follows pushes.`,
	}
}

// SwaggerDoc explains the fields.
func (RolloutImages) SwaggerDoc() map[string]string {
	return map[string]string{
		"repository": "a repository of this registry, such as team/app; team/* selects all repositories below team/",
		"newest": "takes only so many of the selected tags: the highest versions if all of them are versions, and " +
			"otherwise those that were pushed last; without it, all",
		"order": "version: takes only versions, the highest first; pushed: takes the last pushed first. With an order, " +
			"newest counts images instead of tags.",
	}
}

// SwaggerDoc explains the fields.
func (RolloutWindow) SwaggerDoc() map[string]string {
	return map[string]string{
		"days": "the days on which the window begins: Mon, Tue, Wed, Thu, Fri, Sat, Sun; every day by default",
		"from": "when the window begins, such as 02:00, in the time zone of the site",
		"to":   "when the window ends, such as 04:00 or 24:00; a time that is not after from is on the next day",
	}
}

// WindowsAsLink returns the windows of a rollout as the limits of a link.
func WindowsAsLink(windows []RolloutWindow) (l LinkLimits) {
	for _, w := range windows {
		l.Windows = append(l.Windows, LinkWindow{Days: w.Days, From: w.From, To: w.To})
	}
	return l
}

// A Rollout is a [RolloutObject] with its compiled selector and filters.
type Rollout struct {
	RolloutObject
	Selects     func(labels map[string]string) bool // reports whether the rollout is for a site with these labels
	Fits        []func(tag string) bool             // one for each entry of Spec.Images
	Concurrency int
}

// ReadRollout reads a stored object.
func ReadRollout(doc []byte) (*Rollout, error) {
	r := &Rollout{Concurrency: rolloutConcurrency}
	if err := json.Unmarshal(doc, &r.RolloutObject); err != nil {
		return nil, fmt.Errorf("read stored %s: %w", RolloutKind, err)
	}
	selector, err := metav1.LabelSelectorAsSelector(cmp.Or(r.Spec.Sites, &metav1.LabelSelector{}))
	if err != nil {
		return nil, fmt.Errorf("read stored %s: spec.sites: %w", RolloutKind, err)
	}
	r.Selects = func(of map[string]string) bool { return selector.Matches(labels.Set(of)) }
	if r.Spec.MaxConcurrency != nil {
		r.Concurrency = *r.Spec.MaxConcurrency
	}
	var b naming.Budget
	for _, entry := range r.Spec.Images {
		fits, err := entry.compile(&b)
		if err != nil {
			return nil, fmt.Errorf("read stored %s: %w", RolloutKind, err)
		}
		r.Fits = append(r.Fits, fits)
	}
	return r, nil
}

// ParseSelector parses a selector for labels as kubectl does, for example kind=ship,!canary. It returns the value for
// spec.sites, and a function that reports whether labels match.
func ParseSelector(text string) (*metav1.LabelSelector, func(map[string]string) bool, error) {
	all, err := labels.ParseToRequirements(text)
	s := &metav1.LabelSelector{MatchLabels: map[string]string{}}
	operators := map[selection.Operator]metav1.LabelSelectorOperator{
		selection.Equals: metav1.LabelSelectorOpIn, selection.DoubleEquals: metav1.LabelSelectorOpIn,
		selection.In: metav1.LabelSelectorOpIn, selection.NotEquals: metav1.LabelSelectorOpNotIn,
		selection.NotIn: metav1.LabelSelectorOpNotIn, selection.Exists: metav1.LabelSelectorOpExists,
		selection.DoesNotExist: metav1.LabelSelectorOpDoesNotExist,
	}
	for _, r := range all {
		op := operators[r.Operator()]
		values := r.Values().List()
		if _, twice := s.MatchLabels[r.Key()]; op == metav1.LabelSelectorOpIn && len(values) == 1 && !twice {
			s.MatchLabels[r.Key()] = values[0]
			continue
		}
		s.MatchExpressions = append(s.MatchExpressions,
			metav1.LabelSelectorRequirement{Key: r.Key(), Operator: op, Values: values})
	}
	selector, invalid := metav1.LabelSelectorAsSelector(s)
	if err != nil || invalid != nil {
		return nil, nil, fmt.Errorf("%q: expected a selector for labels, such as kind=ship, 'kind!=shop' or '!canary'", text)
	}
	return s, func(of map[string]string) bool { return selector.Matches(labels.Set(of)) }, nil
}

// SelectorText returns the JSON of spec.sites as a text for [ParseSelector]. It is "" if the value selects all sites.
func SelectorText(doc []byte) string {
	var s metav1.LabelSelector
	_ = json.Unmarshal(doc, &s) // the validation of the object reports the error
	return strings.TrimSuffix(metav1.FormatLabelSelector(&s), "<none>")
}

func rolloutFields() []Field {
	return slices.Concat(
		fields(Honoured, "", "spec.", `sites.matchLabels sites.matchExpressions[].key sites.matchExpressions[].operator
			sites.matchExpressions[].values images[].repository images[].tags images[].tagRegex images[].semver
			images[].newest images[].order revision maxConcurrency windows[].days windows[].from windows[].to paused`),
		fields(Honoured, computed, "status.", `state problem`),
	)
}

func validateRollout(o *RolloutObject, p *problems) {
	if _, err := metav1.LabelSelectorAsSelector(o.Spec.Sites); err != nil {
		p.add("spec.sites", "%v", err)
	}
	if n := len(o.Spec.Images); n == 0 || n > RolloutImagesMax {
		p.add("spec.images", "%d entries: expected from 1 to %d, each with a repository", n, RolloutImagesMax)
	}
	if len(o.Spec.Images) > RolloutImagesMax {
		return
	}
	var b naming.Budget
	for i, entry := range o.Spec.Images {
		at := "spec.images[" + itoa(i) + "]"
		name, _ := entry.Namespace()
		if _, err := meta.ParseRepoName(name); err != nil {
			p.add(at+".repository", "%q: expected a repository without a tag, such as team/app, or team/*", entry.Repository)
		}
		oneOf(p, at+".order", entry.Order, "", OrderVersion, OrderPushed)
		entry.validate(p, at, &b)
		validateNewest(p, at+".newest", entry.Newest)
	}
	if n := o.Spec.MaxConcurrency; n != nil && *n < 1 {
		p.add("spec.maxConcurrency", "%d: expected at least 1; to stop the rollout, set spec.paused", *n)
	}
	matches(p, "spec.revision", string(o.Spec.Revision), `^sha256:[0-9a-f]{64}$`,
		"a full digest; skerry rollout pin also accepts a short one")
	validateWindows(WindowsAsLink(o.Spec.Windows).Windows, "spec.windows", p)
}
