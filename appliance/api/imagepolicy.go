package api

import (
	"slices"
	"strings"
	"time"
)

// These are the states of a [PolicyVerdict].
const (
	PolicyVerified    = "Verified"    // the image has the signatures that the policy requires
	PolicyNotRequired = "NotRequired" // the policy requires no signature, so none was verified
	PolicyRejected    = "Rejected"    // the image could not come in today; pulls still work
	PolicyUnknown     = "Unknown"
)

// A PolicyVerdict is the result of the image policy for a stored image, with the signatures that are stored here.
type PolicyVerdict struct {
	State    string   `json:"state"`              // Verified, NotRequired, Rejected or Unknown
	SignedBy []string `json:"signedBy,omitempty"` // the keys or identities of the verified signatures
	Reason   string   `json:"reason,omitempty"`   // why the state is Rejected or Unknown
}

// A PolicyReview is the result of the image policy for all stored tags.
type PolicyReview struct {
	// Time is when the last check of all tags began. The result also includes later changes of tags and signatures.
	Time     time.Time  `json:"time"`
	Rejected PolicyTags `json:"rejected"` // the tags whose images the policy would reject today
	Unknown  PolicyTags `json:"unknown"`  // the tags whose images could not be checked
}

// PolicyTags counts the tags with one verdict.
type PolicyTags struct {
	Count int      `json:"count"`           // the number of tags, including those that Names omits
	Names []string `json:"names,omitempty"` // the first 100 tags
}

// HasSignature reports whether a referrer of the image is a signature, valid or not.
func (i Image) HasSignature() bool {
	return slices.ContainsFunc(i.Referrers, func(r Referrer) bool { return r.Kind == KindSignature })
}

// SignatureText describes the verdict of the image policy. It returns "" if there is no policy and no signature.
func (i Image) SignatureText() string {
	switch v := i.Policy; {
	case v.State == PolicyVerified:
		return "verified by the image policy; signed by " + strings.Join(v.SignedBy, " and ")
	case v.State == PolicyRejected:
		return "the image policy would reject this image today: " + v.Reason
	case v.State == PolicyUnknown:
		return "not checked against the image policy: " + v.Reason
	case i.HasSignature():
		return "present, but not verified"
	case v.State == PolicyNotRequired:
		return "not required by the image policy"
	}
	return ""
}
