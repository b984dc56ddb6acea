package resource

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/meta"
)

// ScannerKind is the name of the kind Scanner.
const ScannerKind = "Scanner"

// ScanIgnoreMax limits the entries of the allowlist.
const ScanIgnoreMax = 1000

const defaultStaleAfter = 7 * 24 * time.Hour

// The kind has Many, although its only object is called [SingleName], because there is no object by default.
func scannerKind() Kind {
	return Kind{
		Name: ScannerKind, Group: "skerry.dev", Version: "v1", Plural: "scanners", Short: "scanner", Many: true,
		Topic: problem.Scans,
		funcs: kindFuncsOf(kindFuncs[*ScannerObject]{
			fields: scannerFields, validate: validateScanner, mistakes: scannerMistakes, warn: scannerWarnings,
		}),
	}
}

// A ScannerObject turns on vulnerability scans.
type ScannerObject struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	Spec ScannerSpec `json:"spec,omitempty"`
}

// ScannerSpec has the settings of vulnerability scans.
type ScannerSpec struct {
	Database     string           `json:"database,omitempty"`
	Node         string           `json:"node,omitempty"`
	Repositories []string         `json:"repositories,omitempty"`
	StaleAfter   *metav1.Duration `json:"staleAfter,omitempty"`
	Ignore       []ScanIgnore     `json:"ignore,omitempty"`
	Gate         *ScanGate        `json:"gate,omitempty"`

	DeleteOldDatabases bool `json:"deleteOldDatabases,omitempty"`
}

// A ScanIgnore is an entry of the allowlist.
type ScanIgnore struct {
	ID           string   `json:"id,omitempty"`
	Repositories []string `json:"repositories,omitempty"`
	Package      string   `json:"package,omitempty"`
	Reason       string   `json:"reason,omitempty"`
	Expires      string   `json:"expires,omitempty"`
}

// SwaggerDoc explains the object.
func (ScannerObject) SwaggerDoc() map[string]string {
	return map[string]string{
		"": "Scanner turns on vulnerability scans, and skerry scan shows the results. Only its gate denies pulls. " +
			"There is at most one object, and it is called " + SingleName + ".",
		"spec": "the database, the scanning node, the allowlist and the gate",
	}
}

// SwaggerDoc explains the fields.
func (ScannerSpec) SwaggerDoc() map[string]string {
	return map[string]string{
		"database": "the tag in this registry that has Trivy's database, such as aquasecurity/trivy-db:2. " +
			"Users who can push it decide the findings.",
		"node": "the node that scans. The default is the node that created the object. " +
			"If it leaves the cluster, the oldest member scans instead. " +
			"After a change, the new node reads all layers again.",
		"repositories": "patterns of the repositories to scan, such as team/*. If empty, all are scanned.",
		"staleAfter":   "the age at which the database is stale. The default is 7d.",
		"ignore":       "the allowlist: findings that are counted separately, and pass the gate and skerry scan --fail-on",
		"gate": "the repositories whose new images must pass a scan once, before users without the right to push can " +
			"pull them",
		"deleteOldDatabases": "true: delete the earlier databases of the tag, unless they are in use or have another " +
			"tag. By default, all are kept.",
	}
}

// SwaggerDoc explains the fields.
func (ScanIgnore) SwaggerDoc() map[string]string {
	return map[string]string{
		"id": "the ID of a vulnerability or an alias, such as CVE-2022-22965, " +
			"or the reason of an incomplete scan, such as NoPackages. Omit it to accept all findings of one package.",
		"repositories": "patterns of repositories, such as team/*. At least one is required.",
		"package":      "the name of a package, not of its source. If empty, the entry applies to all packages.",
		"reason":       "why the finding is accepted. All users who can pull the image can read it.",
		"expires":      "the date from which the finding counts again, in UTC, such as 2027-03-31",
	}
}

// DatabaseTag returns the parts of Database. Both are empty if Database is not valid.
func (s ScannerSpec) DatabaseTag() (meta.RepoName, meta.Tag) {
	name, text, _ := strings.Cut(s.Database, ":")
	repo, badRepo := meta.ParseRepoName(name)
	tag, badTag := meta.ParseTag(text)
	if badRepo != nil || badTag != nil {
		return "", ""
	}
	return repo, tag
}

// Scans reports whether the images of a repository are scanned.
func (s ScannerSpec) Scans(repo meta.RepoName) bool {
	return len(s.Repositories) == 0 || matchesRepository(s.Repositories, repo)
}

// Stale reports whether a database is too old. A date in the future is also stale, because the age is then unknown.
func (s ScannerSpec) Stale(built, now time.Time) bool {
	const skew = 5 * time.Minute
	limit := defaultStaleAfter
	if s.StaleAfter != nil {
		limit = s.StaleAfter.Duration
	}
	return now.Sub(built) > limit || built.Sub(now) > skew
}

// Covers reports whether the entry applies to a repository.
func (i ScanIgnore) Covers(repo meta.RepoName) bool { return matchesRepository(i.Repositories, repo) }

// WholePackage reports whether the entry accepts all findings of its package.
func (i ScanIgnore) WholePackage() bool { return i.ID == "" && strings.TrimSpace(i.Package) != "" }

// Expired reports whether the entry no longer applies.
func (i ScanIgnore) Expired(now time.Time) bool {
	end, err := time.Parse(time.DateOnly, i.Expires)
	return err != nil || !now.Before(end)
}

// Note returns a sentence about an entry that has no effect. why continues the sentence.
func (i ScanIgnore) Note(why string) string {
	return "The allowlist entry for " + cmp.Or(i.ID, i.Package) + " " + why + "."
}

// Idle returns why an entry has no effect on any image, or "". The result is the argument of [ScanIgnore.Note].
func (s ScannerSpec) Idle(i ScanIgnore, now time.Time) string {
	switch {
	case i.Expired(now):
		return "expired on " + i.Expires
	case !slices.ContainsFunc(i.Repositories, s.mayScan):
		return "can match nothing, because spec.repositories selects none of its repositories"
	}
	return ""
}

// mayScan reports whether a scanned repository may match a pattern. It compares only the texts before the first
// wildcards, so it can report true although there is no such repository.
func (s ScannerSpec) mayScan(pattern string) bool {
	start := func(p string) string { return p[:strings.IndexAny(p+"*", "*?")] }
	if start(pattern) == pattern {
		return s.Scans(meta.RepoName(pattern))
	}
	return len(s.Repositories) == 0 || slices.ContainsFunc(s.Repositories, func(p string) bool {
		return strings.HasPrefix(start(p), start(pattern)) || strings.HasPrefix(start(pattern), start(p))
	})
}

func matchesRepository(patterns []string, repo meta.RepoName) bool {
	return slices.ContainsFunc(patterns, func(p string) bool { return meta.MatchGlob(p, string(repo)) })
}

// ReadScanner returns the settings of a stored Scanner.
func ReadScanner(doc []byte) (ScannerSpec, error) {
	var o ScannerObject
	if err := Unmarshal(doc, &o); err != nil {
		return ScannerSpec{}, fmt.Errorf("read stored %s: %w", ScannerKind, err)
	}
	return o.Spec, nil
}

// ScanOn gives a Scanner this node, unless it has one. It returns the node of the object, which must be a Scanner.
func (d Document) ScanOn(node string) string {
	spec := &d.object.(*ScannerObject).Spec
	spec.Node = cmp.Or(spec.Node, node)
	return spec.Node
}

func scannerFields() []Field {
	return fields(Honoured, "", "spec.", `database node repositories staleAfter deleteOldDatabases
		ignore[].id ignore[].repositories ignore[].package ignore[].reason ignore[].expires
		gate.repositories gate.failOn gate.fixable gate.allow gate.pushes`)
}

func (s ScannerSpec) checkPatterns(p *problems, check func(string) error) {
	checkEach(p, "spec.repositories", s.Repositories, check)
	checkEach(p, "spec.gate.repositories", s.Gated(), check)
	for i, entry := range s.Ignore {
		checkEach(p, "spec.ignore["+itoa(i)+"].repositories", entry.Repositories, check)
	}
}

func scannerMistakes(o *ScannerObject, p *problems) {
	o.Spec.checkPatterns(p, naming.CheckRepositories)
}

func scannerWarnings(o *ScannerObject, p *problems, check func(pattern string) error) {
	o.Spec.checkPatterns(p, check)
}

func validateScanner(o *ScannerObject, p *problems) {
	spec := o.Spec
	if o.Name != SingleName {
		p.add("metadata.name", "%q: there is one %s and it is called %q", o.Name, ScannerKind, SingleName)
	}
	if repo, _ := spec.DatabaseTag(); repo == "" {
		p.add("spec.database", "%.300q: expected REPOSITORY:TAG in this registry, such as aquasecurity/trivy-db:2",
			spec.Database)
	}
	if d := spec.StaleAfter; d != nil && d.Duration <= 0 {
		p.add("spec.staleAfter", "%s: must be greater than 0", d.Duration)
	}
	if len(spec.Ignore) > ScanIgnoreMax {
		p.add("spec.ignore", "%d entries: expected at most %d", len(spec.Ignore), ScanIgnoreMax)
		return
	}
	scannerMistakes(o, p)
	if spec.Gate != nil {
		spec.validateGate(p)
	}
	for i, entry := range spec.Ignore {
		entry.validate(p, "spec.ignore["+itoa(i)+"].")
	}
}

func (i ScanIgnore) validate(p *problems, at string) {
	if i.ID == "" && !i.WholePackage() { // an error about one field would make the schema require it
		p.add(strings.TrimSuffix(at, "."), "set id, package or both")
	}
	if strings.ContainsAny(i.ID, " \t\n,*?") {
		p.add(at+"id", "%.100q: expected one ID, such as CVE-2022-22965; "+
			"to accept all findings of a package, set package and omit id", i.ID)
	}
	if len(i.Repositories) == 0 {
		p.add(at+"repositories", `name at least one pattern; "*" means all repositories`)
	}
	switch {
	case i.WholePackage() && strings.ContainsAny(i.Package, ",*?"):
		p.add(at+"package", "%.100q: expected one name; add an entry for each package", i.Package)
	case strings.ContainsAny(i.Package, "*?"):
		p.add(at+"package", "%.100q: expected one name; omit the field for all packages", i.Package)
	}
	if strings.TrimSpace(i.Reason) == "" {
		p.add(at+"reason", "say why the finding is accepted")
	}
	if _, err := time.Parse(time.DateOnly, i.Expires); err != nil {
		p.add(at+"expires", "%.100q: expected a date, such as 2027-03-31", i.Expires)
	}
}

// CheckAllowlistIDs returns an error if a Scanner or its merge patch has an id without a value. Otherwise a variable
// that is not set would accept a whole package.
func CheckAllowlistIDs(doc []byte) error {
	var p problems
	rejectEmptyIDs(doc, &p)
	return p.err()
}

func rejectEmptyIDs(doc []byte, p *problems) {
	var written struct {
		Spec struct {
			Ignore []map[string]any `json:"ignore"`
		} `json:"spec"`
	}
	_ = yaml.Unmarshal(plain.JSONForYAML(doc), &written) // Decode reports values of a wrong type
	for i, entry := range written.Spec.Ignore {
		if id, has := entry["id"]; has && (id == nil || id == "") {
			p.add("spec.ignore["+itoa(i)+"].id", "is empty; give an ID, or omit the field to accept a whole package")
		}
	}
}
