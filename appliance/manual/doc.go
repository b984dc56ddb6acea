// Package manual reads, searches and renders the embedded manual for the command and the console (ADR 134).
//
// A reference is the name of a page, optionally with the anchor of a section: backup, or troubleshooting#cluster.
// Decision records (adr/README) and example files (packaging/proxies/nginx.conf) also open as pages, because the manual
// links to them. [Contents] and [Search] leave them out.
//
// Nothing is read or parsed before its first use.
//
// To add a page, write it in appliance/doc, and list it in contents.go and in the README.
package manual
