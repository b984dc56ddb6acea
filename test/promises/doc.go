// Package promises tests the promises in appliance/doc/guarantees.md. Every later program must have the names of an
// earlier release, and must read the data that it has stored. README.md says what to add at each release.
package promises
