// Package scans compares the vulnerability scans of the program with Trivy, on the same generated database.
// "make scans" compares the findings, and "make bench-scans" the costs. Both need Debian, whose files they scan.
//
// These differences from Trivy are intended. Skerry:
//   - reads package lists that are hard links, as in images made with ostree
//   - drops the findings of a program that a later layer has replaced
//   - reads unpacked jars, plug-ins, programs that are not executable, and the files of a vendor's .deb or .apk
//   - does not match the libraries of a distribution's package, even if another layer has the package list
//   - does not take the projects of a .NET program for packages from NuGet
//   - matches the crates in Cargo.lock that only tests use
//   - lists a package in an SBOM only if no other file of the image has it
//   - treats a dot in the name of a Python package as a hyphen
//   - needs no Java database, with which Trivy identifies jars by their checksum
//   - matches the libraries inside the packages of an unknown or end-of-life release
package scans
