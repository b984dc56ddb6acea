// Package imageset reads files that list the images that a site needs, and resolves them to image names.
//
// A file is a plain list of images, manifests of Kubernetes, a Helm chart, or an ImageSetConfiguration of oc-mirror. A
// chart is rendered to manifests, also if a list or an object of a deployment tool names it. Releases and operators are
// resolved from the contents of their images. Only the versions of a release channel, the signatures of releases and
// the graph data come from services, see [Updates]. README.md has the exact rules.
package imageset
