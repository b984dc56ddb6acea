// Package teams opens retention, tag protection and quotas to the members of a namespace (ADR 192).
//
//	role on the entire namespace   may
//	pull and push                  read the rules that apply there and the quota, and preview retention
//	registry-admin, as a user      also change the namespace's own rules, within limits
//
// The package decides only who may see and change what. Package objects stores the rules, keeps those of a team inside
// its namespace, and puts the central ones first, no matter who has set them.
package teams
