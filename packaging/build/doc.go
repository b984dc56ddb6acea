// Command build makes the release artifacts for amd64 and arm64: packages for Debian and RPM systems, and a minimal
// container image.
//
//	build -root ../.. -out ../../dist packages   skerry_VERSION_ARCH.deb and .rpm
//	build -root ../.. -out ../../dist image      an OCI layout in the directory image
//	build -root ../.. -out ../../dist release    both, binaries, licenses, bills of materials, the chart and SHA256SUMS
//
// With -laptops, a release also has the programs for Windows and macOS. They compile for minutes, so CI omits them.
//
// The command needs neither root nor a daemon. The same sources yield the same bytes, because the artifacts record
// neither the build machine nor the build time. Their only timestamp is the time of the commit.
//
// The command is a separate module, so that its dependencies are not dependencies of the registry.
package main
