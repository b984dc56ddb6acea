// Package airgap is the wing that carries images across an air gap. It has no code of its own.
//
//	imageset    finds the images that a list, a chart or an ImageSetConfiguration asks for
//	bundle      writes images to files, and loads them
//	archive     loads the files that docker, podman, skopeo and oc-mirror write
//	components  finds the images that loaded releases and catalogs still need
package airgap
