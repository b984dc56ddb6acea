package resource

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	registryv1 "github.com/openshift/api/imageregistry/v1"

	"skerry.dev/skerry/appliance/outbound"
)

// urlPaths returns the paths of the URLs in a Config. Each URL may have a password.
func urlPaths() []string {
	return []string{
		"spec.proxy.http", "spec.proxy.https", "spec.storage.s3.regionEndpoint", "spec.storage.s3.cloudFront.baseURL",
	}
}

// urlsOf returns the fields of [urlPaths], in that order. A field of an absent section is a new, empty string.
func urlsOf(o *registryv1.Config) []*string {
	endpoint, cloudFront := new(string), new(string)
	if s3 := o.Spec.Storage.S3; s3 != nil {
		endpoint = &s3.RegionEndpoint
		if s3.CloudFront != nil {
			cloudFront = &s3.CloudFront.BaseURL
		}
	}
	return []*string{&o.Spec.Proxy.HTTP, &o.Spec.Proxy.HTTPS, endpoint, cloudFront}
}

func hideConfig(o *registryv1.Config) {
	o.Spec.HTTPSecret = hide(o.Spec.HTTPSecret)
	for _, address := range urlsOf(o) {
		*address = hidePassword(*address)
	}
}

func hideConfigChange(c *Change) {
	hideBelow("spec.httpSecret")(c)
	if slices.Contains(urlPaths(), c.Path) {
		c.hidePart(hidePassword)
	}
}

// unhideConfig restores a password only if the rest of its URL is unchanged. Otherwise another host would get it.
func unhideConfig(o, stored *registryv1.Config) (err error) {
	if o.Spec.HTTPSecret == Hidden {
		o.Spec.HTTPSecret = stored.Spec.HTTPSecret
	}

	withoutSpaces := strings.NewReplacer(" ", "").Replace
	for i, address := range urlsOf(o) {
		before := *urlsOf(stored)[i]
		switch {
		case !hasHiddenPassword(*address):
		case withoutSpaces(*address) == withoutSpaces(hidePassword(before)):
			*address = before
		default:
			err = errors.Join(err, fmt.Errorf("%s: the password is hidden, and no such URL is stored; "+
				"give the password, or export with --show-secrets", urlPaths()[i]))
		}
	}
	return err
}

// hidePassword returns a URL without its password. A space stands before [Hidden], so that a parser of URLs rejects the
// result and does not store it as a new password.
func hidePassword(address string) string {
	at := strings.LastIndex(address, "@")
	if at < 0 {
		return address
	}

	scheme, login, hasScheme := strings.Cut(address[:at], "://")
	if !hasScheme || outbound.ProxyAddress(address) == "" {
		return "(hidden, invalid)" // any part can be the password
	}

	user, password, _ := strings.Cut(login, ":")
	if password == "" { // the user name is a token
		return scheme + ":// " + Hidden + address[at:]
	}
	return scheme + "://" + user + ": " + Hidden + address[at:]
}

func hasHiddenPassword(address string) bool { return strings.Contains(address, Hidden+"@") }
