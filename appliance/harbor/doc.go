// Package harbor turns the settings of a Harbor installation into object files. [Client.Read] reads all settings with
// GET requests, and [Translate] writes the objects. The server does not use this package.
//
// The objects never allow more access or more deletion than Harbor does. A setting without an exact equivalent becomes
// stricter or is omitted, and gets a comment. ADR 174 has the reasons.
package harbor
