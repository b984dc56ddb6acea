// Package scans compares the vulnerability scans of the program with Trivy, on the same generated database.
// "make scans" compares the findings, and "make bench-scans" the costs. Both need Debian, whose files they scan.
package scans
