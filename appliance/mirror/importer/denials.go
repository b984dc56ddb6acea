package importer

import (
	"errors"
	"fmt"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/admission"
)

// describeDenial returns the line of a report for an image that a block or the gate keeps from its tag.
func describeDenial(image string, err error) string {
	denied, is := errors.AsType[*admission.DeniedError](err)
	if is && !errors.As(err, new(*admission.TagWaitsError)) && !errors.As(err, new(*admission.RejectedError)) {
		return image + ": " + denied.Describe()
	}
	return fmt.Sprintf("%s: %v", image, err)
}

// A denial is why the image of a tag was left out.
type denial struct {
	message string
	cause   error
	tagged  bool // the tag has the image already, so a mirror is up to date
}

// addDenial reports an image of a list that is not admitted.
func (t listedTag) addDenial(err error) {
	message := describeDenial(t.name, err)
	t.found.lacking = append(t.found.lacking, message)
	t.found.denials = append(t.found.denials, denial{message, err, t.tagPointsTo(t.as, t.digest)})
}

// behind returns an error that names the first tag that a denial keeps behind its origin, or nil.
func (i *transfer) behind() error {
	tags := slices.DeleteFunc(slices.Clone(i.denials), func(d denial) bool { return d.tagged })
	switch n := len(tags); n {
	case 0:
		return nil
	case 1:
		return errors.New(tags[0].message)
	default:
		return fmt.Errorf("%d tags do not follow the upstream; the first is %s", n, tags[0].message)
	}
}

// awaitsPass reports whether an earlier run has stored an image whose tag is still held.
func (i *imageTransfer) awaitsPass(d digest.Digest) bool {
	if !i.follows || !i.admission.MayDeny(i.repo) || !i.hasTag(i.as) {
		return false
	}
	v, err := i.admission.Image(i.repo, d)
	return err == nil && !v.Admitted()
}
