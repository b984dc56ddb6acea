// Package ready checks that the registry has all that a site without a connection needs. It answers skerry ready.
//
//	a list of images ───────────────┐
//	the cluster: pods and settings ─┼─▶ Checker.Ready ─▶ api.Readiness: counts, missing items, wrong settings
//	releases of OpenShift ──────────┘
//
// Package whole decides whether an image is complete, and package updates whether a release is. So the update service
// offers a release exactly if this package finds nothing missing in it.
//
// The package asks no other registry and changes nothing. The command reads files, charts and catalogs of operators,
// and sends only the names of their images. ADR 89 has the reasons.
package ready
