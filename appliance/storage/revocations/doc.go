// Package revocations keeps a restore from undoing what an administrator has ended (I16, ADR 307).
//
// A [File] lists the logins and roles that are in force at one moment, and the blocks. A backup directory has the
// newest such file. Whatever an older snapshot allows and the file lacks was revoked in between:
//
//	snapshot   ann, bob, token ci
//	file       ann,      token deploy
//	restored   ann
//
// A restored registry is another branch of the history. Its file also has the state in which that branch began. So its
// own revocations apply to the snapshots of other branches, too.
//
// The file only takes away. It adds no user and no token, because these belong to a later state of the registry.
package revocations
