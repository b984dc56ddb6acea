// Package naming cleans the names of registries and images. One registry has many spellings: Quay.io, quay.io. and
// quay.io:0443 all lead to quay.io. A rule that compares names must pass both its own entries and the name in question
// through [Host] or [Name]. ADR 55 has the reasons.
//
// The functions only compare text. They ask no name server, so two names of one machine stay two registries. They
// accept any text, and cleaning a result again does not change it.
package naming
