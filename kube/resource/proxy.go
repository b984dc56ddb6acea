package resource

import (
	registryv1 "github.com/openshift/api/imageregistry/v1"

	"skerry.dev/skerry/appliance/outbound"
)

// checkProxies reports the URLs in spec.proxy that are set and not valid. It quotes no part of a URL, because any part
// can be the password.
func checkProxies(o *registryv1.Config, p *problems, valid func(url string) bool) {
	check := func(path, url string) {
		if url != "" && !hasHiddenPassword(url) && !valid(url) {
			p.add(path, "not a valid URL: %s", outbound.ProxyAdvice)
		}
	}
	check("spec.proxy.http", o.Spec.Proxy.HTTP)
	check("spec.proxy.https", o.Spec.Proxy.HTTPS)
}

// configMistakes reports the proxies that the pods would ignore. [Decode] accepts some of them, because old releases
// did, and the other settings of such an object must stay in force.
func configMistakes(o *registryv1.Config, p *problems) {
	checkProxies(o, p, func(url string) bool { return outbound.ProxyAddress(url) != "" })
}
