// Package directories tests logins with real directories: OpenLDAP's slapd, and Samba as a domain controller.
//
// The tests run in a network namespace of their own, because Samba needs its fixed ports. So they need root. Each
// directory gets a registry of three nodes. Docker, podman, skopeo and oc log in, too. Run them with make directories.
package directories
