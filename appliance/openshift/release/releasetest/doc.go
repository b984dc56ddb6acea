// Package releasetest makes what the vendor of OpenShift publishes, for tests: release images with their components
// ([New]), GPG keys and signatures ([NewKey]), and graph data ([GraphData]). A [Vendor] serves all of it on the
// loopback address, and [Push] copies an image into a registry.
package releasetest
