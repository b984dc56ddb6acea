// Package olm reads the file-based operator catalogs of the Operator Lifecycle Manager (OLM). It also has the [Record]
// that marks an image as a catalog. It uses no network and no files.
package olm
