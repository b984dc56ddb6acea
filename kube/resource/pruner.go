package resource

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	registryv1 "github.com/openshift/api/imageregistry/v1"
	operatorv1 "github.com/openshift/api/operator/v1"
	"github.com/robfig/cron/v3"
)

// PrunerKind is the name of the kind ImagePruner.
const PrunerKind = "ImagePruner"

func prunerKind() Kind {
	return Kind{
		Name: PrunerKind, Group: "imageregistry.operator.openshift.io", Version: "v1",
		Plural: "imagepruners", Short: "imagepruner",
		funcs: kindFuncsOf(kindFuncs[*registryv1.ImagePruner]{
			fields: prunerFields, validate: validatePruner, initial: func(bool) ([]byte, error) { return DefaultPruner() },
		}),
	}
}

// OpenShift's defaults (cluster-image-registry-operator, imagePruner bootstrap).
const (
	prunerSchedule         = "0 0 * * *"
	prunerKeepTagRevisions = 3
	prunerKeepYoungerThan  = 60 * time.Minute
	prunerJobsHistory      = 3
)

// A Pruner has the settings of an ImagePruner with their defaults.
type Pruner struct {
	Suspend          bool
	Unset            bool // no user has applied an ImagePruner
	KeepTagRevisions int
	KeepYoungerThan  time.Duration

	schedule cron.Schedule
}

// Next returns the first time of the schedule after a given time.
func (p Pruner) Next(after time.Time) time.Time { return p.schedule.Next(after) }

// DefaultPruner returns the default ImagePruner. It is suspended, because the registry must not delete images unless a
// user asks for it.
func DefaultPruner() ([]byte, error) {
	return encode(registryv1.ImagePruner{
		APIVersion: "imageregistry.operator.openshift.io/v1", Kind: PrunerKind,
		Name: SingleName,
		Spec: defaultPrunerSpec(true),
	})
}

func defaultPrunerSpec(suspend bool) registryv1.ImagePrunerSpec {
	keep := prunerKeepTagRevisions
	history := int32(prunerJobsHistory)
	return registryv1.ImagePrunerSpec{
		Suspend:                      &suspend,
		KeepTagRevisions:             &keep,
		SuccessfulJobsHistoryLimit:   &history,
		FailedJobsHistoryLimit:       &history,
		IgnoreInvalidImageReferences: true,
		LogLevel:                     operatorv1.Normal,
	}
}

// UnsetPruner returns a stored ImagePruner as it is in force. If the object is the default, unset is true. The default
// is suspended (I11). If a user has applied the object, UnsetPruner returns doc unchanged.
//
// Earlier versions did not mark their default. UnsetPruner recognizes it by its first generation and OpenShift's
// values.
func UnsetPruner(doc []byte) (inForce []byte, unset bool, err error) {
	var o registryv1.ImagePruner
	if err := Unmarshal(doc, &o); err != nil {
		return nil, false, fmt.Errorf("read stored %s: %w", PrunerKind, err)
	}
	if _, marked := o.Annotations[defaultNote]; !marked {
		earlier := o.Generation <= 1 && len(o.Labels)+len(o.Annotations) == 0
		if !earlier || !reflect.DeepEqual(o.Spec, defaultPrunerSpec(false)) {
			return doc, false, nil
		}
		o.Annotations = map[string]string{defaultNote: "true"}
	}
	o.Spec.Suspend = new(true)
	inForce, err = encode(o)
	return inForce, true, err
}

// ReadPruner returns the settings of a stored ImagePruner.
func ReadPruner(doc []byte) (Pruner, error) {
	var o registryv1.ImagePruner
	if err := Unmarshal(doc, &o); err != nil {
		return Pruner{}, fmt.Errorf("read stored %s: %w", PrunerKind, err)
	}
	spec := o.Spec
	schedule, err := cron.ParseStandard(cmp.Or(spec.Schedule, prunerSchedule))
	if err != nil {
		return Pruner{}, fmt.Errorf("stored %s: spec.schedule %q: %w", PrunerKind, spec.Schedule, err)
	}
	_, unset := o.Annotations[defaultNote]
	p := Pruner{
		schedule:         schedule,
		Unset:            unset,
		Suspend:          spec.Suspend != nil && *spec.Suspend,
		KeepTagRevisions: prunerKeepTagRevisions,
		KeepYoungerThan:  prunerKeepYoungerThan,
	}
	if spec.KeepTagRevisions != nil {
		p.KeepTagRevisions = *spec.KeepTagRevisions
	}
	switch {
	case spec.KeepYoungerThanDuration != nil:
		p.KeepYoungerThan = spec.KeepYoungerThanDuration.Duration
	case spec.KeepYoungerThan != nil:
		p.KeepYoungerThan = *spec.KeepYoungerThan
	}
	return p, nil
}

func prunerFields() []Field {
	return slices.Concat(
		fields(Honoured, "", "spec.", "schedule suspend keepTagRevisions keepYoungerThan keepYoungerThanDuration"),
		fields(Honoured, "there are no references that the registry does not understand",
			"spec.", "ignoreInvalidImageReferences"),
		fields(NotApplicable, noJobs, "spec.",
			"resources affinity nodeSelector tolerations successfulJobsHistoryLimit failedJobsHistoryLimit"),
		fields(NotApplicable, "the pruner logs as the registry does: spec.logLevel of config.imageregistry",
			"spec.", "logLevel"),
		fields(Honoured, computed, "status.", "observedGeneration conditions"),
	)
}

func validatePruner(o *registryv1.ImagePruner, p *problems) {
	spec := o.Spec
	if n := spec.KeepTagRevisions; n != nil && *n < 0 {
		p.add("spec.keepTagRevisions", "%d: must not be negative", *n)
	}
	if d := spec.KeepYoungerThan; d != nil && *d < 0 {
		p.add("spec.keepYoungerThan", "%d: must not be negative", *d)
	}
	if d := spec.KeepYoungerThanDuration; d != nil && d.Duration < 0 {
		p.add("spec.keepYoungerThanDuration", "%s: must not be negative", d.Duration)
	}
	validateSchedule(cmp.Or(spec.Schedule, prunerSchedule), p)
	logLevel(p, "spec.logLevel", spec.LogLevel)
}

func validateSchedule(schedule string, p *problems) {
	zoned := strings.HasPrefix(schedule, "TZ=") || strings.HasPrefix(schedule, "CRON_TZ=")
	if len(schedule) > scheduleBytesMax {
		p.add("spec.schedule", "%d bytes: the limit is %d", len(schedule), scheduleBytesMax)
	} else if zoned && !strings.Contains(schedule, " ") { // the parser would panic
		p.add("spec.schedule", "%q: expected times after the zone, such as TZ=UTC 0 0 * * *", schedule)
	} else if _, err := cron.ParseStandard(schedule); err != nil {
		p.add("spec.schedule", "%q: %v", schedule, err)
	}
}

// prunerDefaults returns the values that OpenShift sets in every ImagePruner. The status does not warn about them,
// because no user has chosen them.
func prunerDefaults() map[string]any {
	return map[string]any{
		"spec.successfulJobsHistoryLimit": float64(prunerJobsHistory),
		"spec.failedJobsHistoryLimit":     float64(prunerJobsHistory),
		"spec.logLevel":                   string(operatorv1.Normal),
	}
}

// A PrunerRun is the result of the pruner's last run.
type PrunerRun struct {
	At      time.Time // zero if the pruner has not run yet
	Summary string    // of the removed images
	Err     error     // nil if the run succeeded
	Waits   string    // why the pruner cannot run now; "" if it can
}

// PrunerFacts is the state of the node from which the status of an ImagePruner is computed.
type PrunerFacts struct {
	Last       PrunerRun
	Next       time.Time // of the next run
	Kubernetes Kubernetes
	Since      Since
}

// PrunerWithStatus returns a stored ImagePruner with the conditions that OpenShift's operator would give it: Available,
// Scheduled, Failed and Degraded.
func PrunerWithStatus(doc []byte, f PrunerFacts) ([]byte, error) {
	var o registryv1.ImagePruner
	if err := Unmarshal(doc, &o); err != nil {
		return nil, fmt.Errorf("read stored %s: %w", PrunerKind, err)
	}
	tree, err := treeOf(doc)
	if err != nil {
		return nil, err
	}
	o.Status.ObservedGeneration = o.Generation
	o.Status.Conditions = append(prunerConditions(o, f.Last, f.Next),
		unmetCondition(append(unmet(prunerFields(), tree, prunerDefaults()), f.Kubernetes.unmet(PrunerKind)...)))
	f.Kubernetes.refuse(PrunerKind, "SyncError", o.Status.Conditions)
	stamp(o.Status.Conditions, f.Since)
	return encode(o)
}

func prunerConditions(o registryv1.ImagePruner, last PrunerRun, next time.Time) []operatorv1.OperatorCondition {
	scheduled := condition("Scheduled", true, "Scheduled", "Next run at "+next.UTC().Format(time.RFC3339))
	_, unset := o.Annotations[defaultNote]
	suspended := o.Spec.Suspend != nil && *o.Spec.Suspend
	switch {
	case suspended && unset:
		scheduled = condition("Scheduled", false, "Suspended",
			"Nobody has applied an ImagePruner: nothing is pruned automatically")
	case suspended:
		scheduled = condition("Scheduled", false, "Suspended", "The pruner is suspended")
	case last.Waits != "":
		scheduled = condition("Scheduled", false, "InUseUnknown", "Nothing is pruned: "+last.Waits)
	}
	available := condition("Available", true, "AsExpected", "The pruner is part of this process")
	failed := condition("Failed", false, "Complete", last.Summary)
	degraded := condition("Degraded", false, "AsExpected", "")
	if last.Err != nil {
		failed = condition("Failed", true, "Error", last.Err.Error())
	}
	if last.Err != nil && !suspended { // otherwise no run would clear it
		degraded = condition("Degraded", true, "JobFailed", last.Err.Error())
	}
	return []operatorv1.OperatorCondition{available, scheduled, failed, degraded}
}
